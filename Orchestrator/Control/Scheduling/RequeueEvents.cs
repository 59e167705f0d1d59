namespace Orchestrator.Control.Scheduling;

/// <summary>Events that can make a pending task schedulable.</summary>
[Flags]
public enum RequeueEvents
{
    None = 0,

    /// <summary>A node joins, returns or is activated, or its runtime recovers.</summary>
    NodeReady = 1,

    /// <summary>A task ends or leaves its node, or an address or a port is released.</summary>
    TaskEnds = 2,

    Capacity = 4,

    NodeLabels = 8,

    /// <summary>A task is placed or stops being pending, or a service's labels change.</summary>
    TaskPlaced = 16,

    /// <summary>A node's images or plugins change.</summary>
    NodeContent = 32,

    /// <summary>A node gains networking or encryption support, or a node without it goes away.</summary>
    NodeNetworks = 64,

    /// <summary>A volume changes, or a node or setting changes that affects whether tasks wait for volumes.</summary>
    Volumes = 128,

    /// <summary>Any other change to a queue's share, or to the capacity that is set aside for its tasks.</summary>
    Queues = 256,

    All = NodeReady | TaskEnds | Capacity | NodeLabels | TaskPlaced | NodeContent | NodeNetworks | Volumes | Queues,
}
