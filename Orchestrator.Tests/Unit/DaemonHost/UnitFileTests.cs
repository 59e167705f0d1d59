using Orchestrator.Tests.Unit.Rules;

namespace Orchestrator.Tests.Unit.DaemonHost;

public sealed class UnitFileTests
{
    /// <summary>Settings that systemd applies to a service and that all of its child processes inherit.</summary>
    private static readonly string[] Inherited =
    [
        "AppArmorProfile", "CapabilityBoundingSet", "IPAddressDeny", "KeyringMode", "LockPersonality",
        "MemoryDenyWriteExecute", "NoNewPrivileges", "PrivateDevices", "PrivateMounts", "PrivateNetwork", "PrivateTmp",
        "PrivateUsers", "ProcSubset", "ProtectClock", "ProtectControlGroups", "ProtectHome", "ProtectHostname",
        "ProtectKernelLogs", "ProtectKernelModules", "ProtectKernelTunables", "ProtectProc", "ProtectSystem",
        "ReadOnlyPaths", "ReadWritePaths", "InaccessiblePaths", "RestrictAddressFamilies", "RestrictFileSystems",
        "RestrictNamespaces", "RestrictRealtime", "RestrictSUIDSGID", "SecureBits", "SystemCallArchitectures",
        "SystemCallFilter", "User", "DynamicUser",
    ];

    [Test]
    public void The_systemd_unit_has_no_restriction_that_process_tasks_inherit()
    {
        var settings = File.ReadLines(Path.Combine(SourceTree.RootDirectory, "scripts/systemd/swarmnet.service"))
            .Where(line => line.Contains('=') && !line.StartsWith('#'))
            .Select(line => line.Split('=')[0]).ToArray();
        Assert.That(settings, Does.Contain("ExecStart"));
        Assert.That(settings.Intersect(Inherited), Is.Empty);
    }
}
