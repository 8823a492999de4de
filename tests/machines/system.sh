#!/usr/bin/env bash
# system.sh FOLDER: installs the system of the virtual machines into FOLDER/root, and writes their kernel and initrd beside it.
# It is the Debian release of this host, from this host's mirror, so a program that was built here runs there.
set -euo pipefail
cd "$1"
release=$(. /etc/os-release && echo "$VERSION_CODENAME")
# shellcheck disable=SC2016 # The field is apt's.
mirror=$(apt-get indextargets --format '$(REPO_URI)' "Codename: $release" "Origin: Debian" | sed -n 1p)
packages=(kmod busybox-static iproute2 procps netbase curl openssh-server openssh-client nfs-kernel-server nfs-common
  slurmctld slurmd slurm-client munge ibverbs-providers ibverbs-utils openmpi-bin
  libarchive13 libfyaml0 libmicrohttpd12 libjansson4 libhdf5-103-1 libopenblas0-pthread)

# The package is only unpacked: its own initrd, with udev, would take most of an emulated boot.
unpack_kernel() {
  local package
  package=$(apt-cache depends linux-image-amd64 | awk '$1 == "Depends:" {print $2}')
  version=${package#linux-image-}
  apt-get download "$package"
  dpkg-deb --extract "$package"_*.deb kernel
  mv kernel/boot/vmlinuz-* vmlinuz
  mkdir -p root/lib/modules
  mv "kernel/lib/modules/$version" root/lib/modules/
  chroot root depmod "$version"
  rm -r kernel "$package"_*.deb
}

write_initrd() {
  local module
  mkdir initrd initrd/dev initrd/root
  cp root/bin/busybox initrd/
  {
    echo '#!/busybox sh'
    chroot root modprobe -S "$version" --show-depends -a virtio_pci virtio_blk crc32c_generic ext4 |
      awk '$1 == "insmod" && !seen[$2]++ {print $2}' | while read -r module; do
      cp "root$module" initrd/
      echo "/busybox insmod /${module##*/}"
    done
    echo '/busybox mount -t devtmpfs dev /dev'
    echo '/busybox mount -t ext4 /dev/vda /root'
    echo 'exec /busybox switch_root /root /start'
  } >initrd/init
  chmod +x initrd/init
  (cd initrd && find . | ./busybox cpio -o -H newc) >initrd.img
  rm -r initrd
}

rm -rf --one-file-system root kernel initrd initrd.img
debootstrap --variant=minbase --include="$(IFS=, && echo "${packages[*]}")" "$release" root "$mirror"
rm root/var/cache/apt/archives/*.deb
chroot root useradd --create-home --uid 1000 --shell /bin/bash --password '*' user
unpack_kernel
write_initrd
