using System.Globalization;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Doctor;

/// <summary>Turns host diagnostics into findings. Pure.</summary>
public static class Diagnosis
{
    private const long MiB = 1024 * 1024;
    private const long CriticalFree = 256 * MiB;
    private const long LowFree = 1024 * MiB;
    private const int LowPercent = 10;

    /// <summary>A manager holds one connection per node, in addition to its files.</summary>
    private const long MinOpenFiles = 4096;

    /// <summary>A write waits for at least two flushes, and queues behind earlier ones.</summary>
    private static readonly TimeSpan SlowFlush = TimeSpan.FromMilliseconds(25);

    /// <summary>An election starts after one second without a heartbeat.</summary>
    private static readonly TimeSpan CriticalFlush = TimeSpan.FromMilliseconds(500);

    /// <summary>In display order: checks that can stop the cluster come first.</summary>
    public static ImmutableArray<Finding> Of(HostDiagnostics diagnostics) =>
    [
        OfNode(diagnostics),
        .. ContactDiagnosis.Of(diagnostics),
        .. diagnostics.Discovery is { } discovery ? DiscoveryDiagnosis.Of(discovery) : [],
        .. diagnostics.Group is { } group ? GroupDiagnosis.Of(group) : [],
        .. Of(diagnostics.Disk),
        .. diagnostics.Certificate is { } certificate ? [OfCertificate(certificate, diagnostics.Now)] : (Finding[])[],
        OfEngine(diagnostics.Engine),
        .. DiskDiagnosis.Full("this node", diagnostics.Engine.DiskFull) is { } full ? [full] : (Finding[])[],
        .. MemoryDiagnosis.Of("this node", diagnostics.Engine.MemoryPressure) is { } pressure
            ? [pressure] : (Finding[])[],
        .. OfKernel(diagnostics),
        .. diagnostics.Firewalls.Select(OfFirewall),
        .. diagnostics.Networks is { } networks ? ConnectivityDiagnosis.Of(networks) : [],
    ];

    public static ImmutableArray<Finding> Of(DiskDiagnostics disk) =>
        disk.TotalBytes > 0 ? [OfFlush(disk), OfSpace(disk)] : [OfFlush(disk)];

    private static Finding OfNode(HostDiagnostics diagnostics) => diagnostics.Node switch
    {
        { IsLocked: true } => new Finding(
            Severity.Error, "node", "this manager is locked, because autolock is on and its daemon has restarted",
            "it does not count towards the quorum, and the other managers treat its node as down",
            "run swarmnet unlock; swarmnet unlock-key on a running manager shows the key"),
        { Error.Length: > 0 } node => new Finding(
            Severity.Error, "node", $"this {Noun(node.Role)} is not working: {node.Error}",
            "this host does not participate in the cluster until the error is resolved",
            "check the daemon's log: journalctl -u swarmnet"),
        { Role: LocalNodeRole.Inactive } => new Finding(Severity.Ok, "node", "this host is not part of a cluster"),
        var node => new Finding(Severity.Ok, "node", $"this host is a {Noun(node.Role)}, node {node.NodeId?.Value}"),
    };

    private static Finding OfFlush(DiskDiagnostics disk)
    {
        if (disk.Flush is not { } flush)
            return new Finding(Severity.Error, "flush", $"cannot write durably to {disk.Directory}: {disk.Error}",
                "writes could be lost, so none are acknowledged: a manager stops, a worker forgets its tasks",
                "check the kernel log (dmesg), free disk space or replace the disk, then restart the daemon");
        var summary = string.Create(
            CultureInfo.InvariantCulture, $"a write is durable after {flush.TotalMilliseconds:0.0} ms");
        if (flush < SlowFlush)
            return new Finding(Severity.Ok, "flush", summary);
        return new Finding(flush < CriticalFlush ? Severity.Warn : Severity.Error, "flush", summary,
            "every cluster change waits for the disk, and a manager this slow may lose leadership",
            $"put {disk.Directory} on a local SSD that nothing else writes to");
    }

    private static Finding OfSpace(DiskDiagnostics disk)
    {
        var percent = 100.0 * disk.FreeBytes / disk.TotalBytes;
        var summary = string.Create(
            CultureInfo.InvariantCulture, $"{disk.FreeBytes / MiB} MiB ({percent:0} %) are free at {disk.Directory}");
        if (disk.FreeBytes >= LowFree && percent >= LowPercent)
            return new Finding(Severity.Ok, "space", summary);
        return new Finding(disk.FreeBytes < CriticalFree ? Severity.Error : Severity.Warn, "space", summary,
            "a daemon whose disk is full stops; its tasks keep running, unmanaged",
            "remove old images (docker image prune) or task logs, or use a larger disk");
    }

    private static Finding OfCertificate(CertificateDiagnostics certificate, DateTimeOffset now)
    {
        var remaining = certificate.NotAfter - now;
        var until = certificate.NotAfter.UtcDateTime.ToString("yyyy-MM-dd HH:mm", CultureInfo.InvariantCulture);
        if (now < certificate.NotBefore)
            return new Finding(Severity.Error, "certificate", "this node's certificate is not valid yet",
                "other nodes reject this node", "correct this host's clock");
        if (remaining <= TimeSpan.Zero)
            return new Finding(Severity.Error, "certificate", $"this node's certificate expired at {until} UTC",
                "other nodes reject this node",
                "correct the clock if it is wrong; otherwise restart the daemon on a manager\n"
                + $"on a worker, {ContactDiagnosis.Rejoin}");
        // Renewal starts at 50 to 80 % of the lifetime, so by now it has been failing for some time.
        return remaining < (certificate.NotAfter - certificate.NotBefore) / 5
            ? new Finding(Severity.Warn, "certificate", $"this node's certificate expires at {until} UTC",
                "renewal is overdue, and other nodes reject this node once the certificate expires",
                "check that the cluster has a leader and this host can reach it; the daemon's log shows what failed")
            : new Finding(Severity.Ok, "certificate", $"this node's certificate is valid until {until} UTC");
    }

    private static Finding OfEngine(EngineDiagnostics engine) => engine.Error.Length > 0
        ? new Finding(Severity.Error, "engine", engine.Error, "this node gets no new tasks",
            "start the engine (systemctl start docker), or check the daemon's --docker-host and --runtime")
        : new Finding(Severity.Ok, "engine", engine.Runtime == "docker"
            ? "the engine is responding"
            : "tasks run as plain processes, without an engine");

    private static IEnumerable<Finding> OfKernel(HostDiagnostics diagnostics)
    {
        if (diagnostics.Engine is { Runtime: "docker", CgroupVersion: 1 })
            yield return new Finding(Severity.Warn, "cgroups", "this host uses cgroup v1",
                "container engines and systemd are dropping cgroup v1, and its memory limits are less accurate",
                "boot with systemd.unified_cgroup_hierarchy=1");
        if (diagnostics.Engine.OpenFiles is { } files && files < MinOpenFiles)
            yield return new Finding(Severity.Warn, "files", $"the daemon is limited to {files} open files",
                "each cluster node and each log reader needs a file descriptor",
                "set LimitNOFILE=65536 in the daemon's systemd unit, or run ulimit -n 65536 before starting it");
    }

    private static Finding OfFirewall(FirewallDiagnostics firewall) => firewall.Commands.Count == 0
        ? new Finding(Severity.Ok, "firewall", $"{firewall.Name} allows the cluster's inbound traffic")
        : new Finding(Severity.Warn, "firewall", $"{firewall.Name} is active and lacks rules for the cluster",
            "other nodes may not reach this node or its tasks",
            string.Join('\n', firewall.Commands.Prepend("run as root on this node:")));

    private static string Noun(LocalNodeRole role) => role == LocalNodeRole.Inactive ? "host" : Wire.Name(role);
}
