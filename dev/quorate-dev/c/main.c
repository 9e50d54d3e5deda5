/* Entry point and shared functions. SPDX-License-Identifier: MIT OR Apache-2.0 */
#include "clients.h"

static struct { uint32_t pid; const char *name; } known[16];
static int known_count;

/* The text of a call without the spaces and `&` of its arguments. */
const char *plain(const char *call)
{
	static char text[512];
	size_t n = 0;
	for (; *call && n < sizeof(text) - 1; call++)
		if (*call != '&' && *call != '\n' && *call != '\t')
			text[n++] = *call;
	text[n] = 0;
	return text;
}

void know(uint32_t pid, const char *name)
{
	if (known_count < 16) {
		known[known_count].pid = pid;
		known[known_count++].name = name;
	}
}

/* Returns the symbolic name assigned to a process. */
const char *who(uint32_t pid)
{
	for (int i = 0; i < known_count; i++)
		if (known[i].pid == pid)
			return known[i].name;
	return pid ? "other" : "0";
}

int ready(int fd, int ms)
{
	struct pollfd p = {.fd = fd, .events = POLLIN};
	return poll(&p, 1, ms) > 0;
}

/* Repeats a call on TRY_AGAIN. Any other error ends the program. */
#define MUST(...)                                                                                  \
	for (cs_error_t result_; (result_ = (__VA_ARGS__)) != CS_OK; usleep(1000))                 \
		if (result_ != CS_ERR_TRY_AGAIN) {                                                 \
			printf("%s: %s\n", plain(#__VA_ARGS__), cs_strerror(result_));             \
			_exit(1);                                                                  \
		}

/* Connects, and waits until the process is a member of the group. Returns the descriptor. */
int join_silently(cpg_handle_t *h, cpg_callbacks_t *callbacks, const char *group)
{
	struct cpg_name name = {.length = strlen(group)};
	int fd;
	memcpy(name.value, group, name.length);
	MUST(cpg_initialize(h, callbacks));
	MUST(cpg_join(*h, &name));
	MUST(cpg_fd_get(*h, &fd));
	/* The first event is its own join. */
	ready(fd, FOREVER);
	return fd;
}

static int has_returned;

static void note_return(cpg_handle_t h, const struct cpg_name *group, uint32_t node, uint32_t pid,
			void *message, size_t length)
{
	(void)h, (void)group, (void)node, (void)pid, (void)message, (void)length;
	has_returned = 1;
}

/*
 * Waits until the engine has sent the notifications for all earlier calls. The ring delivers the
 * messages of all services in one order, so a message to ourselves arrives after theirs. Each further
 * round covers one generation of messages that the engines send in response.
 */
void await_engine(void)
{
	enum { ROUNDS = 4 };
	static cpg_callbacks_t callbacks = {note_return, NULL};
	static cpg_handle_t h;
	static int fd = -1;
	struct iovec part = {"?", 1};
	if (fd < 0)
		fd = join_silently(&h, &callbacks, "await");
	for (int round = 0; round < ROUNDS; round++) {
		MUST(cpg_mcast_joined(h, CPG_TYPE_AGREED, &part, 1));
		for (has_returned = 0; !has_returned;) {
			ready(fd, FOREVER);
			MUST(cpg_dispatch(h, CS_DISPATCH_ALL));
		}
	}
}

uint32_t sum_of(const void *bytes, size_t length)
{
	uint32_t sum = 2166136261u;
	for (size_t i = 0; i < length; i++)
		sum = (sum ^ ((const uint8_t *)bytes)[i]) * 16777619u;
	return sum;
}

double seconds(void)
{
	struct timespec t;
	clock_gettime(CLOCK_MONOTONIC, &t);
	return t.tv_sec + t.tv_nsec / 1e9;
}

/* Whether two nodes are members and quorate. */
static int formed(void)
{
	cmap_handle_t h;
	votequorum_handle_t v;
	struct votequorum_info i;
	char *status = NULL;
	int result = 1;
	if (cmap_initialize(&h) != CS_OK)
		return 1;
	if (cmap_get_string(h, "runtime.members.1.status", &status) == CS_OK && !strcmp(status, "joined") &&
	    cmap_get_string(h, "runtime.members.2.status", &status) == CS_OK && !strcmp(status, "joined") &&
	    votequorum_initialize(&v, NULL) == CS_OK) {
		if (votequorum_getinfo(v, 2, &i) == CS_OK && i.node_state == 1 && i.total_votes == 2 &&
		    i.flags & VOTEQUORUM_INFO_QUORATE)
			result = 0;
		votequorum_finalize(v);
	}
	cmap_finalize(h);
	return result;
}

int main(int argc, char **argv)
{
	static const struct { const char *name; void (*run)(void); } parts[] = {
		{"cpg", do_cpg}, {"cpg-more", do_cpg_more}, {"echo", do_echo},
		{"cmap", do_cmap}, {"stats", do_stats}, {"keys", do_keys},
		{"access", do_access}, {"cfg", do_cfg}, {"quorum", do_quorum},
		{"votequorum", do_votequorum}, {"live", do_live}, {"qdevice", do_qdevice}, {"sam", do_sam},
		{"watch", do_watch}, {"flood", do_flood}, {"stalled", do_stalled},
		{"selfish", do_selfish},
		{"shutdown", do_shutdown},
	};
	setvbuf(stdout, NULL, _IOLBF, 0);
	know(getpid(), "me");
	if (argc == 2 && !strcmp(argv[1], "formed"))
		return formed();
	for (int i = 1; i < argc; i++) {
		size_t p = 0;
		while (p < sizeof(parts) / sizeof(*parts) && strcmp(parts[p].name, argv[i]))
			p++;
		if (p == sizeof(parts) / sizeof(*parts)) {
			fprintf(stderr, "clients: no part `%s`\n", argv[i]);
			return 2;
		}
		printf("=== %s\n", argv[i]);
		parts[p].run();
	}
	return argc < 2 ? 2 : 0;
}
