namespace Orchestrator.Core.Model;

public enum PullPolicy
{
    /// <summary>Every time, because the tag may have moved, unless the local image is pinned to a digest. If the
    /// registry does not respond, the local image is used.</summary>
    Always = 0,

    /// <summary>Only if the node has no image of that name.</summary>
    Missing = 1,

    /// <summary>The image must already be on the node.</summary>
    Never = 2,
}
