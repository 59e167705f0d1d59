namespace Orchestrator.Control.Scheduling;

/// <summary>What can make a node fit that did not.</summary>
[Flags]
public enum WakeEvents
{
    None = 0,

    /// <summary>A node joins, comes back, is activated, or its runtime answers again.</summary>
    NodeReady = 1,

    /// <summary>A task ends or leaves its node; or anything else gives back an address or a port.</summary>
    TaskEnds = 2,

    /// <summary>A node has more to offer than it had.</summary>
    Capacity = 4,

    /// <summary>A node is called or labelled otherwise, or moved.</summary>
    NodeLabels = 8,

    /// <summary>A task is placed, or waits no more for that, or a service is labelled otherwise.</summary>
    TaskPlaced = 16,

    /// <summary>A node has another image or plugin.</summary>
    NodeContent = 32,

    /// <summary>A node carries networks, or encrypts, as it did not before; or one is gone that did not.</summary>
    NodeNetworks = 64,

    /// <summary>A volume changed, or a node or setting that decides whether a task waits for its volume.</summary>
    Volumes = 128,

    /// <summary>Any other change to a queue's share, or to the capacity that is set aside for its tasks.</summary>
    Queues = 256,

    All = NodeReady | TaskEnds | Capacity | NodeLabels | TaskPlaced | NodeContent | NodeNetworks | Volumes | Queues,
}
