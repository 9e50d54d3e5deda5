# shellcheck shell=bash
# Virtual machines with Debian's kernel, systemd, a watchdog and an IPMI controller each. Source this
# file from a script that runs in its own network and process namespaces, so that all machines end with it.
#
#   vms_begin FOLDER N    boots v1..vN (10.98.0.1 …) from $VMS_IMAGE, and keeps their files in FOLDER
#   on v1 LINE            runs a shell line on v1
#   is_up v1              succeeds once v1 has booted
#   power v1 ARGUMENT…    see `power`
#   events v1             prints "TIME EVENT": power on, power off, reset, watchdog
#
# The IPMI controller of vN is at 10.98.0.20N, with the user ha and the password secret.
# In /dev/disk/by-id, each machine has a disk virtio-own, and all have the same virtio-shared and virtio-sbd.

vms_scripts=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
export VMS_ACCEL=${ACCEL:--accel tcg -cpu Westmere}

on() { "$vms_scripts/qemu.py" run "$vms/$1" "$2"; }
power() { "$vms_scripts/power" "$vms/$1" "${@:2}"; }
events() { cat "$vms/$1/events"; }
has_no_finding() { on "$1" 'quorate doctor --verbose | grep " readiness: " >/tmp/found && ! grep -Ev "^(ok|note)" /tmp/found'; }
is_up() { on "$1" 'systemctl is-system-running --wait' | grep -Ex 'running|degraded'; }

ipmi_controller() { # N
    local folder=$vms/v$1
    ip address add "10.98.0.20$1/24" dev lan
    cat >"$folder/lan.conf" <<END
name "v$1"
set_working_mc 0x20
startlan 1
  addr 10.98.0.20$1 623
  priv_limit admin
  allowed_auths_admin md5
  guid a123456789abcdefa123456789abcde$1
endlan
chassis_control "$vms_scripts/power $folder"
user 2 true "ha" "secret" admin 10 md5
END
    printf 'mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02\nmc_enable 0x20\n' >"$folder/bmc.emu"
    ipmi_sim -n -c "$folder/lan.conf" -f "$folder/bmc.emu" -s "$folder" </dev/null >"$folder/ipmi.log" 2>&1 &
}

# The root disk of a new installation, for a machine that is off.
new_disk() { qemu-img create -q -f qcow2 -F raw -b "$VMS_IMAGE/${VMS_DISK:-disk}" "$vms/$1/root"; }

vms_begin() {
    local n
    vms=$1
    ip link set lo up
    ip link add lan address 52:54:00:98:00:fe up type bridge &&
        ip address add 10.98.0.254/24 dev lan &&
        truncate -s 512M "$vms/shared" && truncate -s 8M "$vms/sbd" || return
    for n in $(seq "$2"); do
        mkdir "$vms/v$n" &&
            new_disk "v$n" &&
            truncate -s 128M "$vms/v$n/own" &&
            ip tuntap add "v$n" mode tap && ip link set "v$n" master lan up &&
            ipmi_controller "$n" && power "v$n" set power 1 || return
    done
}
