using Orchestrator.Core.Model;

namespace Orchestrator.Core.Upgrades;

/// <summary>The capabilities that every agent reports, whatever its host supports or allows.</summary>
public static class VersionCapabilities
{
    /// <summary>A leader of version 0.6 checks these flags, and treats a node that lacks one as outdated.</summary>
    public const AgentCapabilities All = AgentCapabilities.PullPolicies | AgentCapabilities.Conditions
        | AgentCapabilities.PublishNotReady | AgentCapabilities.NoNewPrivileges | AgentCapabilities.TaskSockets
        | AgentCapabilities.CaRotation | AgentCapabilities.MultiTenancy | AgentCapabilities.Gateway
        | AgentCapabilities.Pods | AgentCapabilities.ServiceNames | AgentCapabilities.VolumeTransfers
        | AgentCapabilities.UsageReports | AgentCapabilities.Activation | AgentCapabilities.Plugins
        | AgentCapabilities.SecretDrivers | AgentCapabilities.DataSafety | AgentCapabilities.RoleProbes
        | AgentCapabilities.SafeRestores | AgentCapabilities.OneOffs | AgentCapabilities.WriterClaims
        | AgentCapabilities.KeepsUnhealthy;
}
