using System.Diagnostics.CodeAnalysis;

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
    internal static void Check(ContainerSpec spec, SandboxPlan space)
    {
        Refuse(spec.Tty, "a terminal");
        Refuse(spec.OpenStdin, "standard input kept open");
        Refuse(spec.ReadOnly, "a read-only root file system");
        Refuse(!spec.CapabilityAdd.IsEmpty, "added capabilities");
        Refuse(!spec.CapabilityDrop.IsEmpty, "dropped capabilities");
        Refuse(spec.Sysctls.Count > 0, "kernel parameters (sysctls)");
        Refuse(spec.Hosts.Any(line => line.TrimStart().StartsWith(HostGateway, StringComparison.Ordinal)),
            $"the host's address as {HostGateway}");
        Refuse(!spec.Hosts.IsEmpty && space.Hosts.IsEmpty, "extra hosts without networks");
        Refuse(spec.Dns is { } dns && space.ResolverFile.Length == 0 && !(dns.Nameservers.IsEmpty && dns.Search.IsEmpty
            && dns.Options.IsEmpty), "DNS settings without networks");
    }

    /// <inheritdoc cref="Check(ContainerSpec, SandboxPlan)"/>
    internal static void Check(TaskPrivileges privileges, SecurityProfiles? profiles)
    {
        Refuse(privileges.Privileged, "privileged mode");
        Refuse(!privileges.Devices.IsEmpty, "device mappings");
        Refuse(privileges.HostPid, "a choice of PID namespace");
        Refuse(profiles?.Seccomp is not null, "seccomp settings");
        Refuse(profiles?.AppArmor is not null || privileges.AppArmorProfile.Length > 0, "AppArmor settings");
        Refuse(profiles?.SeLinux is not null, "SELinux settings");
    }

    [DoesNotReturn]
    internal static void Reject(string message) => throw new RuntimeException(RuntimeFailure.Rejected, message);

    private static void Refuse(bool requested, string feature)
    {
        if (requested)
            Reject($"the process runtime cannot give a task {feature}; start Docker on this node for containers");
    }
}
