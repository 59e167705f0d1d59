namespace Orchestrator.Core.Model;

public sealed record NetworkDiagnostics
{
    /// <summary>Why networking is unavailable, with a remedy; empty if it works.</summary>
    public string Error { get; init; } = "";

    /// <summary>The host's rules for published ports were just removed externally.</summary>
    public bool LacksRules { get; init; }

    /// <summary>Why the bandwidth limits of its tasks are not in force; empty if they are.</summary>
    public string BandwidthError { get; init; } = "";

    /// <summary>The published ports to which the host's input rules apply.</summary>
    public PortSet FilteredPorts { get; init; } = PortSet.Empty;

    public ImmutableArray<InputFilter> InputFilters { get; init; } = [];

    /// <summary>UDP port of the traffic between nodes.</summary>
    public int DataPort { get; init; } = Defaults.DataPort;

    /// <summary>The MTU of the interface that leads to other nodes.</summary>
    public int DeviceMtu { get; init; }

    public int TaskMtu { get; init; }

    public ImmutableArray<PeerPath> PeerPaths { get; init; } = [];
}

/// <param name="MaxPacketSize">the size of the largest packet that made the round trip; 0 if none did</param>
/// <param name="IsReceived">the other node's packets reach this host, although its firewall may drop them</param>
public sealed record PeerPath(string Address, int MaxPacketSize, bool IsReceived);
