using Orchestrator.Core.Model;

namespace Orchestrator.Core.Upgrades;

/// <summary>The capabilities that every agent reports, whatever its host supports or allows.</summary>
public static class VersionCapabilities
{
    /// <summary>A leader of version 0.6 takes each bit for one feature, and gives no task that needs the feature
    /// to a node without the bit.</summary>
    public const AgentCapabilities All = (AgentCapabilities)0x6FFF1E45;
}
