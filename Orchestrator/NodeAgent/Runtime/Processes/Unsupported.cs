using System.Diagnostics.CodeAnalysis;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>
/// Rejects settings that a plain process cannot honour. Ignoring one, such as a read-only file system or dropped
/// capabilities, would be unsafe. Only the hostname is ignored: nothing depends on it, and any service may set one.
/// <see cref="MountPlanner"/> checks the mounts, and <see cref="SandboxPlanner"/> the networks.
/// </summary>
internal static class Unsupported
{
    /// <summary>Docker replaces this with an address of the host.</summary>
    private const string HostGateway = "host-gateway";

    /// <exception cref="RuntimeException">Rejected, naming the first setting that cannot be honoured</exception>
    internal static void Check(ContainerSpec spec, SandboxPlan sandbox)
    {
        RejectIf(spec.Tty, "a terminal");
        RejectIf(spec.OpenStdin, "standard input kept open");
        RejectIf(spec.ReadOnly, "a read-only root file system");
        RejectIf(!spec.CapabilityAdd.IsEmpty, "added capabilities");
        RejectIf(!spec.CapabilityDrop.IsEmpty, "dropped capabilities");
        RejectIf(spec.Sysctls.Count > 0, "kernel parameters (sysctls)");
        RejectIf(spec.Hosts.Any(line => line.TrimStart().StartsWith(HostGateway, StringComparison.Ordinal)),
            $"the host's address as {HostGateway}");
        RejectIf(!spec.Hosts.IsEmpty && sandbox.Hosts.IsEmpty, "extra hosts without networks");
        var hasDns = spec.Dns is { } dns && !(dns.Nameservers.IsEmpty && dns.Search.IsEmpty && dns.Options.IsEmpty);
        RejectIf(hasDns && sandbox.ResolverFile.Length == 0, "DNS settings without networks");
    }

    /// <inheritdoc cref="Check(ContainerSpec, SandboxPlan)"/>
    internal static void Check(TaskPrivileges privileges, SecurityProfiles? profiles)
    {
        RejectIf(privileges.Privileged, "privileged mode");
        RejectIf(!privileges.Devices.IsEmpty, "device mappings");
        RejectIf(privileges.Runtime.Length > 0, "a container runtime");
        RejectIf(privileges.HostPid, "a choice of PID namespace");
        RejectIf(profiles?.Seccomp is not null, "seccomp settings");
        RejectIf(profiles?.AppArmor is not null || privileges.AppArmorProfile.Length > 0, "AppArmor settings");
        RejectIf(profiles?.SeLinux is not null, "SELinux settings");
    }

    internal static void RequireRoot(string feature)
    {
        if (LibC.geteuid() != 0)
            Reject($"cannot give a task {feature}: swarmnet does not run as root on this node");
    }

    [DoesNotReturn]
    internal static void Reject(string message) => throw RuntimeException.Rejected(message);

    private static void RejectIf(bool requested, string feature)
    {
        if (requested)
            Reject($"the process runtime cannot give a task {feature}; start Docker on this node for containers");
    }
}
