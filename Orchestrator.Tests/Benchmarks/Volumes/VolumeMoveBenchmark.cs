using System.Diagnostics;
using Orchestrator.Tests.Integration.Volumes;

namespace Orchestrator.Tests.Benchmarks.Volumes;

/// <summary>Moves a volume of 2 GB in 10,000 files, beside rsync over ssh. Both times include the flush to disk.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class VolumeMoveBenchmark
{
    private static readonly int Files = BenchmarkSize.Of(10_000, smoke: 20);

    [Test]
    public async Task A_move_beside_rsync()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2);
        var (lab, keys) = (cluster.Lab, cluster.Manager.Scratch);
        await cluster.MustAsync(
            "service create --quiet --no-resolve-image --pull never --name db --init --mount src=data,dst=/data busybox:local sleep 9999");
        var source = (await cluster.ContainersAsync(1)).IsEmpty ? 2 : 1;
        var target = 3 - source;
        await RunAsync(source, $"cd {PathOn(source)}; head -c {Files * 200_000L} /dev/urandom | split -b 200000; sync -f .");
        await RunAsync(target, $"""
            ssh-keygen -q -t ed25519 -N '' -f {keys}/key
            echo "* $(cat {keys}/key.pub)" >{keys}/known
            mkdir -p /run/sshd
            /usr/sbin/sshd -f /dev/null -h {keys}/key -o AuthorizedKeysFile={keys}/key.pub -o StrictModes=no
            """);

        // The cipher of the cluster's TLS. The default of ssh is slower on processors with AES instructions.
        var ssh = $"ssh -F none -c aes256-gcm@openssh.com -i {keys}/key -o UserKnownHostsFile={keys}/known";
        var clock = Stopwatch.StartNew();
        await RunAsync(source, $"rsync -aHAXS -e '{ssh}' "
            + $"{PathOn(source)}/ {lab.Address(target)}:{lab.Directory}/copy; sync -f {lab.Directory}");
        var rsync = clock.Elapsed.TotalSeconds;

        clock.Restart();
        await cluster.MustAsync($"volume move data host{target}");
        var move = clock.Elapsed.TotalSeconds;

        await RunAsync(target, $"diff -rq {PathOn(target)} {lab.Directory}/copy");
        Figures.Report("move.swarmnet_s", move, "s");
        Figures.Report("move.rsync_s", rsync, "s");
        Figures.Report("move.time_to_rsync", move / rsync, "ratio");

        string PathOn(int host) => $"{lab.Directory}/{host}/data/volumes/data/_data";

        async Task RunAsync(int host, string script) =>
            (await lab.RunAsync(host, "sh", "-ec", script)).Succeeded();
    }
}
