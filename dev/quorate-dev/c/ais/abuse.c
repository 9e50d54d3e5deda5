/*
 * A client that misuses the daemon's socket: abuse flood|deaf|garbage|crowd SOCKET
 * "flood" writes values without waiting, "deaf" never reads its replies, and "crowd" opens
 * connections until one is rejected.
 */
#include <sys/socket.h>
#include <sys/un.h>
#include "check.h"

static int connection;

static void *discard_replies(void *unused)
{
	char buffer[4096];

	while (read(connection, buffer, sizeof(buffer)) > 0)
		continue;
	return unused;
}

/* Appends a little-endian number. */
static char *put(char *at, unsigned long long number, int bytes)
{
	for (int i = 0; i < bytes; i++)
		*at++ = (char)(number >> 8 * i);
	return at;
}

/* A request that stores 20,000 bytes under the key "f" in the store "f". */
static size_t put_request(char *frame)
{
	char *at = put(frame + 12, 0x060200, 3);

	at = put(put(at, 1, 4), 'f', 1);
	at = put(put(at, 1, 4), 'f', 1);
	at = put(at, 20000, 4) + 20000;
	at = put(put(at, SA_TIME_END, 8), SA_TIME_END, 8);
	put(frame, at - frame - 4, 4);
	return at - frame;
}

/* Connects, and returns whether the greeting reports no error. */
static int is_accepted(const struct sockaddr_un *address)
{
	char greeting[2];
	int another = socket(AF_UNIX, SOCK_STREAM, 0);

	EQUAL(connect(another, (const struct sockaddr *)address, sizeof(*address)), 0);
	EQUAL(read(another, greeting, sizeof(greeting)), sizeof(greeting));
	return greeting[1] == 0;
}

int main(int argc, char **argv)
{
	static char frame[21000];
	/* A request for the membership. */
	static const char view[13] = { 9, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 3 };
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	struct pollfd room;
	pthread_t thread;

	EQUAL(argc, 3);
	strncpy(address.sun_path, argv[2], sizeof(address.sun_path) - 1);
	if (is_role(argv, "crowd")) {
		int accepted = 0;

		while (is_accepted(&address))
			accepted++;
		printf("%d accepted\n", accepted);
		return pause();
	}
	connection = socket(AF_UNIX, SOCK_STREAM, 0);
	EQUAL(connect(connection, (struct sockaddr *)&address, sizeof(address)), 0);
	room = (struct pollfd){ connection, POLLOUT, 0 };
	if (is_role(argv, "garbage")) {
		EQUAL(write(connection, "GET / HTTP/1.0\r\n\r\n", 18), 18);
		discard_replies(NULL);
		return passed();
	} else if (is_role(argv, "deaf")) {
		while (poll(&room, 1, 1000) == 1)
			EQUAL(write(connection, view, sizeof(view)), sizeof(view));
		puts("blocked");
		return pause();
	}
	pthread_create(&thread, NULL, discard_replies, NULL);
	for (size_t size = put_request(frame), count = 1;; count++) {
		EQUAL(write(connection, frame, size), size);
		if (count == 100)
			puts("flooding");
	}
}
