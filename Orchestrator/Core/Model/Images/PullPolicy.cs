namespace Orchestrator.Core.Model;

/// <summary>When a node asks the registry for the image of a new task.</summary>
public enum PullPolicy
{
    /// <summary>
    /// Each time, as a tag may mean another image by now; the node's own is taken when the registry does not answer. An
    /// image that is pinned to a digest and is there is not asked for.
    /// </summary>
    Always = 0,

    /// <summary>When the node has none of that name.</summary>
    Missing = 1,

    /// <summary>Somebody else brings the images to the nodes.</summary>
    Never = 2,
}
