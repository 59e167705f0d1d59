namespace Orchestrator.Client.Commands.Imports.Planning;

/// <summary>The target of an import from Docker Swarm: the swarmnet cluster and its nodes' Docker engines.</summary>
internal sealed record NewCluster : ClusterSnapshot
{
    public SwarmDto Swarm { get; init; } = new(); // the swarmnet cluster, in the Docker API's format

    public IReadOnlyList<ServiceDto> Services { get; init; } = [];

    public IReadOnlyList<ClusterVolumeDto> Volumes { get; init; } = []; // as recorded by the managers

    public HostContainers Engines { get; init; } = new(ImmutableHashSet<string>.Empty, []);

    public IReadOnlyList<DockerVolumeCopy> EngineVolumes { get; init; } = []; // as listed by Docker on each host

    /// <summary>For each image without a digest, the hosts that have it.</summary>
    public Dictionary<string, IReadOnlyList<string>> Images { get; init; } = [];

    public ServiceDto? Service(string name) => Services.FirstOrDefault(
        service => string.Equals(service.Spec.Name, name, StringComparison.OrdinalIgnoreCase));

    /// <summary>The managers' record of each node-local copy of the volume.</summary>
    public IReadOnlyList<VolumeCopyDto> VolumeRecordsOf(string volume) =>
        Volumes.FirstOrDefault(item => item.Name == volume)?.Copies ?? [];

    public IEnumerable<string> HostsWith(string volume) =>
        EngineVolumes.Where(item => item.Name == volume).Select(item => item.Host);

    /// <summary>Whether new tasks would get this copy: it is not stale, incomplete or being removed.</summary>
    public static bool IsActive(VolumeCopyDto copy) =>
        copy.State is VolumeCopyDto.InUse or VolumeCopyDto.Unused or VolumeCopyDto.Missing;
}

/// <summary>The live containers in the hosts' Docker engines, of both Docker Swarm and swarmnet.</summary>
/// <param name="Reachable">host names of the swarmnet nodes whose engine responded</param>
internal sealed record HostContainers(IReadOnlySet<string> Reachable, IReadOnlyList<HostContainer> Containers);

internal sealed record HostContainer(string Host, string Id, string Name)
{
    /// <summary>An ID of Swarm or of swarmnet, as is <see cref="NodeId"/>; empty for a standalone container.</summary>
    public string ServiceId { get; init; } = "";

    public string NodeId { get; init; } = "";

    public string ServiceName { get; init; } = "";

    public bool IsSwarmnet { get; init; }

    public IReadOnlyList<MountDto> Volumes { get; init; } = [];
}

internal sealed record DockerVolumeCopy(string Host, string Name, DriverDto Driver);
