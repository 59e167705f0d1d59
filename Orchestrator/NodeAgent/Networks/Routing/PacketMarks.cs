namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>A packet mark (<c>meta mark</c>) selects how the router sends one packet. Besides these values, a mark from
/// 1 to 0xffff routes a reply back to the node with that number. The values are independent of the connection marks in
/// <see cref="RouterRules"/>.</summary>
internal static class PacketMarks
{
    internal const string ToHost = "0x20000";

    /// <summary>Send to another node with the source MAC <see cref="OverlayAddresses.ClientMac"/>.</summary>
    internal const string ExternalRequest = "0x10000";

    /// <summary>Send to another node with the source MAC <see cref="OverlayAddresses.CallerMac"/>.</summary>
    internal const string TaskRequest = "0x80000";
}
