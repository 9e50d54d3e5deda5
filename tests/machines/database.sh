# shellcheck shell=bash
# PostgreSQL on the machines' shared disk as a resource, and a client that writes to it. Source it after
# machines.sh.

address=10.0.0.100

# Runs m1's psql outside the machines. A writer sets SQL_TIMEOUT, to give up on a server that is gone.
sql() {
    chroot "$MACHINES/m1/root" env LC_ALL=C timeout "${SQL_TIMEOUT:-$DEADLINE}" \
        "$bin/psql" -h $address -U postgres -Atqc "$1" postgres 2>/dev/null
}

# Without the default database, which systemd would start.
install_postgresql() { # MACHINE
    local folder=$MACHINES/$1/root/etc/postgresql-common/createcluster.d
    mkdir -p "$folder" && echo 'create_main_cluster = false' >"$folder/none.conf" &&
        install_packages "$1" postgresql resource-agents
}

# Adds a fence device and the group `service`, and starts the client.
start_database() { # 'NODE…'
    bin=$(on m1 sh -c 'echo /usr/lib/postgresql/*/bin')
    must 'a database is created on the shared disk' on m1 sh -ec "
        install -d -o postgres -g postgres /srv/db && runuser -u postgres -- $bin/initdb -N -D /srv/db >/dev/null
        echo \"listen_addresses = '*'\" >>/srv/db/postgresql.conf
        echo 'host all all 10.0.0.0/24 trust' >>/srv/db/pg_hba.conf"
    cat >"$MACHINES/m1/root/root/db.crm" <<CRM
primitive plugs stonith:fence_plug params pcmk_host_list="$1"
primitive db-ip ocf:heartbeat:IPaddr2 params ip=$address cidr_netmask=24 op monitor interval=10s
primitive db ocf:heartbeat:pgsql params pgctl=$bin/pg_ctl psql=$bin/psql pgdata=/srv/db logfile=/var/lib/postgresql/log \
    op start timeout=120s op stop timeout=120s op monitor interval=10s timeout=120s
group service db-ip db meta resource-stickiness=1000
property stonith-enabled=true
CRM
    must 'the database is configured as a resource' on m1 crm configure load update /root/db.crm
    must 'the database answers' eventually sql 'select 1'
    must '  and accepts a write' sql 'create table written (n bigint primary key)'
    : >"$MACHINES/written"
    write_rows &
    writer=$!
}

# Writes numbers, and notes those that were acknowledged.
write_rows() {
    local n=0
    while sleep 0.2; do
        n=$((n + 1))
        SQL_TIMEOUT=20 PGCONNECT_TIMEOUT=2 sql "insert into written values ($n)" && echo $n >>"$MACHINES/written"
    done
}

acknowledged() { wc -l <"$MACHINES/written"; }
has_written() { [ "$(acknowledged)" -ge "$1" ]; }
client_writes() { eventually has_written $(($(acknowledged) + 3)); }

database_start_time() { eventually sql 'select pg_postmaster_start_time()'; }

# Ends the client.
no_row_is_lost() {
    local lost
    kill "$writer"
    lost=$(sort "$MACHINES/written" | comm -23 - <(eventually sql 'select n from written' | sort) | wc -l)
    must "$lost of $(acknowledged) acknowledged rows are lost" test "$lost" = 0 -a "$(acknowledged)" != 0
}
