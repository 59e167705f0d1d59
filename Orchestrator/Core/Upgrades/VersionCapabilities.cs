using Orchestrator.Core.Model;

namespace Orchestrator.Core.Upgrades;

/// <summary>The capabilities that every agent reports, whatever its host supports or allows.</summary>
public static class VersionCapabilities
{
    /// <summary>A leader of version 0.6 takes each bit for one feature, and gives no task that needs the feature
    /// to a node without the bit.</summary>
    public const AgentCapabilities All = (AgentCapabilities)0x6FFF1E45;

    private const AgentCapabilities Fencing = (AgentCapabilities)4, Proxy = (AgentCapabilities)65536;

    /// <summary>Whether the node stops its exclusive tasks when it is isolated. Version 0.1 does not.</summary>
    public static bool FencesItself(this Node node) => Has(node, Fencing);

    /// <summary>Whether the node can serve and count requests. Versions 0.1 and 0.2 cannot.</summary>
    public static bool HasProxy(this Node node) => Has(node, Proxy);

    private static bool Has(Node node, AgentCapabilities bit) =>
        node.Description.Capabilities.HasFlag(bit) || !node.IsOutdated;
}
