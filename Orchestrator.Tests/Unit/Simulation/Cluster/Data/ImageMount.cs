using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>When a container first writes to the volume of its image.</summary>
internal enum FirstWrite
{
    AtStart, Later, AtStop, Never,
}

/// <summary>A container's use of the volume at its image's <c>VOLUME</c> path.</summary>
/// <param name="volume">its own anonymous volume, or the one that the managers have mounted there</param>
internal sealed class ImageMount(DiskVolume volume, bool isOwn, FirstWrite firstWrite)
{
    public DiskVolume Volume => volume;

    /// <summary>The engine has created the volume with the container, and deletes it with the container.</summary>
    public bool IsOwn => isOwn;

    public FirstWrite FirstWrite => firstWrite;

    public bool IsWriting { get; set; } = firstWrite == FirstWrite.AtStart;

    /// <summary>A poll of the node has found the first write.</summary>
    public bool IsPolled { get; set; }

    /// <summary>A running container's volume is polled, and that of a stopped one is checked at once.</summary>
    public ImmutableArray<ImageVolume> Observe(Container container) => !isOwn ? [] :
    [
        new()
        {
            Path = PlainSpecs.ImagePath, EngineName = volume.Entry.Name,
            IsWritten = volume.Content.LastWrite > 0 && (IsPolled || container.State != ContainerState.Running),
        },
    ];
}
