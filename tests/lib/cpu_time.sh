# Sourced.
# shellcheck shell=bash

# Sets `cpu_ticks` to the hundredths of a second that the finished children of this shell have computed.
# shellcheck disable=SC2034 # the caller reads it
read_cpu_time() {
    local line fields
    read -r line </proc/self/stat
    read -r -a fields <<<"${line##*) }"
    cpu_ticks=$((fields[13] + fields[14])) # cutime and cstime in proc(5)
}
