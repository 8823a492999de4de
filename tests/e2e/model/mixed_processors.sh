#!/usr/bin/env bash
# Different kinds of processor give the golden digests within one job and across a resume. Where
# the kernels matter, the job and the resume say so.
#
#   mixed_processors.sh [PROGRAM...]   PROGRAM is a further kind, such as another build of mtps
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/model/golden_models.sh"

wrapper() { # NAME VARIABLE=VALUE: makes ./NAME, which runs mtps with this variable
    printf '#!/usr/bin/env bash\nexec env %q %q "$@"\n' "$2" "$MTPS" >"$1"
    chmod +x "$1"
}

# Each rank runs the program in its line of programs.txt.
cat >by-rank <<'SH'
#!/usr/bin/env bash
mapfile -t programs <programs.txt
exec "${programs[$("$TOP/tests/lib/rank.sh")]}" "$@"
SH
chmod +x by-rank

job_of() { # PROGRAM... : argument...: a job of two workers, and servers on the other ranks
    local n=0
    : >programs.txt
    for ((; $# > 0; n++)); do
        [ "$1" != : ] || break
        echo "$1" >>programs.txt
        shift
    done
    rm -rf cache
    ranks "$n" ./by-rank "${@:2}" --servers $((n - 2))
}

kinds=("$MTPS")
find_lesser_sets
for set in "${lesser_sets[@]}"; do
    wrapper "$set" "GLIBC_TUNABLES=glibc.cpu.hwcaps=${without[$set]}"
    kinds+=("./$set")
done
kinds+=("$@")
while [ ${#kinds[@]} -lt 3 ]; do kinds+=("$MTPS"); done

# The kinds take turns, so that each is a server, the leader and another worker.
for ((turn = 0; turn < ${#kinds[@]}; turn++)); do
    order=("${kinds[@]:turn}" "${kinds[@]:0:turn}")
    trains_golden "${f32_models[turn % ${#f32_models[@]}]}" "on ranks of ${order[*]##*/}" job_of "${order[@]}" :
    check "nothing is said about kernels" test -z "$(grep kernels "$err")"
done

for model in mmoe ple; do
    step=0
    for kind in "${kinds[@]:0:5}"; do
        step=$((step + 1))
        expect_exit 75 "${kind##*/} trains step $step of $model" "$kind" train -c "$model.yaml" --until "$step"
    done
    run "$MTPS" train -c "$model.yaml"
    check "the rest resumes from there" grep -q "resumed from .* at step $step\$" "$err"
    same "$model has its digest across the resumes" "$(digest "runs/$model")" "${golden[$model]}"
done

# ---- kernels that give other bits

says_kernels() { # WHAT OTHER-PROGRAM PATTERN-OF-ITS-KERNELS argument...
    local what=$1 other=$2 pattern=$3
    local train=(train "${@:4}" --run-dir "runs/$what")
    expect_exit 75 "$what: a job with equal workers" job_of "$MTPS" "$MTPS" "$MTPS" : "${train[@]}" --until 1
    check "says nothing about kernels" test -z "$(grep kernels "$err")"
    expect_exit 75 "$what: a job with another leader" job_of "$other" "$MTPS" "$MTPS" : "${train[@]}" --until 2
    check "names the workers' kernels" grep -qE "workers have different kernels.*worker 0 on .* has $pattern" "$err"
    check "and those of the resume" grep -qE "trained with other kernels .* this process has \($pattern" "$err"
    expect_exit 0 "$what: a resume on the leader's kernels" "$other" "${train[@]}"
    check "says nothing about kernels" test -z "$(grep kernels "$err")"
}

declare -A oldest_core=([x86_64]=Nehalem [aarch64]=cortexa53)
core=${oldest_core[$(uname -m)]}
wrapper old-blas "OPENBLAS_CORETYPE=$core"
says_kernels blas ./old-blas "OpenBLAS .* $core" -c aitm.yaml --set train.products=blas

# Few machines have two kinds of bf16 instructions, so a copy of the program names its own otherwise.
sed 's/f32 vectors/other order/' "$MTPS" >renamed && chmod +x renamed
MTPS=$PWD/renamed wrapper other-bf16 "GLIBC_TUNABLES=glibc.cpu.hwcaps=${without[avx2]}"
says_kernels bf16 ./other-bf16 "bf16 by other order" -c bf16.yaml
finish
