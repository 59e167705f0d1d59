namespace Orchestrator.Core.Model;

/// <summary>What a host finds out about its own part of the networks when somebody asks.</summary>
public sealed record NetworkFacts
{
    /// <summary>Why it can carry none, and what to do; empty when it can.</summary>
    public string Error { get; init; } = "";

    /// <summary>Somebody has just removed the host's rules for published ports.</summary>
    public bool LacksRules { get; init; }

    /// <summary>Why the bandwidth limits of its tasks are not in force; empty if they are.</summary>
    public string BandwidthError { get; init; } = "";

    /// <summary>UDP port of the traffic between nodes.</summary>
    public int DataPort { get; init; } = Defaults.DataPort;

    /// <summary>Of the device that leads to other nodes.</summary>
    public int DeviceMtu { get; init; }

    /// <summary>Longest packet of a task.</summary>
    public int TaskMtu { get; init; }

    /// <summary>To all other nodes, as their tasks are reached.</summary>
    public ImmutableArray<WayFacts> Ways { get; init; } = [];
}

/// <param name="Address">of the other node</param>
/// <param name="Longest">length of the longest packet that came there and back; 0: none did</param>
/// <param name="IsHeard">what the other node sends arrives at this host, if not behind its firewall</param>
public sealed record WayFacts(string Address, int Longest, bool IsHeard);
