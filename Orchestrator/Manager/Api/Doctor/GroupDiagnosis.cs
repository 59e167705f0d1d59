using System.Globalization;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Doctor;

/// <summary>Turns facts about the Raft group into findings. Pure.</summary>
internal static class GroupDiagnosis
{
    /// <summary>Certificates tolerate more skew, but this much makes logs of two hosts hard to correlate.</summary>
    private static readonly TimeSpan SmallSkew = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan LargeSkew = TimeSpan.FromMinutes(5);

    private static readonly Finding StalledDisk = new(Severity.Error, "log",
        "the disk of this manager does not finish writes", "this manager stores no changes, and counts as failed",
        "check the disk of the data directory, and the kernel's log: journalctl -k");

    public static IEnumerable<Finding> Of(GroupDiagnostics group) =>
    [
        OfQuorum(group),
        .. group.LostData.Length > 0 ? [OfLoss(group.LostData)] : (Finding[])[],
        .. group.IsStalled ? [StalledDisk] : (Finding[])[],
        .. group.Peers.Select(OfPeer),
        .. group.Peers.Where(peer => peer.Probe is not null).Select(peer => OfClock(peer.Address, peer.Probe!)),
    ];

    private static Finding OfQuorum(GroupDiagnostics group)
    {
        var quorum = (group.Voters / 2) + 1;
        var tolerance = group.Reachable - quorum;
        var summary = $"{Managers(group.Voters)}, {group.Reachable} reachable: ";
        if (tolerance < 0)
            return new Finding(Severity.Error, "quorum", $"{summary}{quorum} are needed for a quorum",
                "nothing can be changed, and lost tasks are not replaced; running tasks keep running",
                "restore the other managers; if they are permanently lost: swarmnet init --force-new-cluster on "
                + "one manager");
        if (!group.HasLeader)
            return new Finding(Severity.Error, "quorum", $"{summary}there is no leader",
                "nothing can be changed until a leader is elected",
                "wait a few seconds; if this persists, check that all managers can reach each other in both "
                + "directions");
        summary += tolerance == 0 ? "none may fail" : $"{tolerance} may fail";
        if (tolerance > 0 && group.Reachable == group.Voters)
            return new Finding(Severity.Ok, "quorum", summary);
        return new Finding(Severity.Warn, "quorum", summary,
            tolerance > 0 ? "fault tolerance is reduced" : "the next failure blocks all cluster changes",
            group.Voters < 3 ? "run three or five managers: swarmnet join-token manager"
            : "bring the missing managers back, or remove them and add new ones: swarmnet node replace NODE");
    }

    private static Finding OfLoss(string lost) => new(Severity.Error, "log", $"this manager lost data: {lost}",
        "this manager no longer votes, so that no acknowledged change is lost",
        "it rejoins by itself while the other managers have a quorum; without one, run swarmnet init "
        + "--force-new-cluster on the manager with the newest data");

    private static Finding OfPeer(PeerDiagnostics peer)
    {
        if (peer.IsStalled)
            return new Finding(Severity.Error, "link",
                $"the manager at {peer.Address} is connected, but does not store changes",
                "that manager counts as failed", "check its disk, and run swarmnet doctor on it");
        if (!peer.IsReachable)
            return new Finding(Severity.Error, "link", $"the manager at {peer.Address} is unreachable from this host"
                + (peer.Problem.Length > 0 ? $": {peer.Problem}" : ""),
                "that manager counts as failed",
                "check that its daemon is running and that its port is open to this host");
        return peer.Probe is { ReachesUs: false }
            ? new Finding(Severity.Error, "link",
                $"the manager at {peer.Address} is reachable, but cannot reach this manager",
                "that manager cannot vote for this manager or follow it as leader",
                "open this host's cluster port to that manager, and check this manager's advertised address")
            : new Finding(Severity.Ok, "link", peer.Probe is null
                ? $"the manager at {peer.Address} is reachable"
                : $"the manager at {peer.Address} is reachable, and can reach this manager");
    }

    private static Finding OfClock(string address, PeerProbeResult probe)
    {
        var minSkew = probe.ClockOffset.Duration() - (probe.RoundTrip / 2);
        var direction = probe.ClockOffset > TimeSpan.Zero ? "ahead of" : "behind";
        if (minSkew < SmallSkew)
            return new Finding(Severity.Ok, "clock", $"the clock of {address} is in sync with this host's");
        return new Finding(minSkew < LargeSkew ? Severity.Warn : Severity.Error, "clock",
            string.Create(CultureInfo.InvariantCulture,
                $"the clock of {address} is {probe.ClockOffset.Duration().TotalSeconds:0.0} s {direction} this host's"),
            "restart delays and displayed times are off by that amount, and certificates may be accepted too early or "
            + "for too long",
            "synchronize both hosts with a time server (chrony, systemd-timesyncd)");
    }

    private static string Managers(int count) => count == 1 ? "1 manager" : $"{count} managers";
}
