using System.Globalization;

namespace Orchestrator.Tests.Integration.Soak;

/// <param name="Tolerance">
/// The variation of pools and caches. For counts, it is far below the 60 updates between the compared readings.
/// </param>
internal sealed record HostReading(string Name, double Value, double Tolerance)
{
    private const string InEachNetworkNamespace = "each() { \"$@\"; nsenter --net=\"$(ls /run/netns/swarmnet-*)\" \"$@\"; }; each";

    public static async Task<IEnumerable<HostReading>> OfAsync(LabCluster cluster, int host)
    {
        var processes = ProcessUsage.SwarmnetOf(cluster.Daemon(host));
        var data = cluster.Daemon(host).DataDirectory;
        HostReading[] readings =
        [
            .. processes.Select(pid => new HostReading(
                $"anonymous MB of the {Programs.CommandLine(pid).Split(' ')[1]}", ProcessUsage.Megabytes(pid, "Anonymous"), 3)),
            new("descriptors", processes.Sum(pid => Directory.GetFileSystemEntries($"/proc/{pid}/fd").Length), 6),
            new("threads", processes.Sum(pid => Directory.GetDirectories($"/proc/{pid}/task").Length), 6),
            new("containers", Directory.GetDirectories($"{cluster.Lab.Directory}/{host}/data/containers").Length, 6),
            new("mounts", await RunAsync("wc -l </proc/self/mountinfo"), 2),
            new("links", await RunAsync($"{InEachNetworkNamespace} ip -o link | wc -l"), 2),
            new("routes", await RunAsync($"{InEachNetworkNamespace} ip route show table all | wc -l"), 6),
            new("addresses in nftables", await RunAsync($@"{InEachNetworkNamespace} nft list ruleset | grep -o '\b10\.[0-9.]*' | wc -l"), 6),
            new("files", await RunAsync($"find {data} /run/swarmnet | wc -l"), 10),
            // The audit log, the usage history and the open Raft segment grow until their own limits.
            new("data directory in MB", await RunAsync($"du -sk {data} | cut -f1") / 1024, 4),
        ];
        return readings.Select(reading => reading with { Name = $"host{host} {reading.Name}" });

        async Task<double> RunAsync(string script)
        {
            var result = await cluster.Lab.RunAsync(host, "sh", "-c", script);
            return double.Parse(result.Succeeded(), CultureInfo.InvariantCulture);
        }
    }
}
