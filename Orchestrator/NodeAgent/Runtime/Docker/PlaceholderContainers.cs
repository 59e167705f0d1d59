using Docker.DotNet.Models;
using Orchestrator.Core.Names;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Containers that are never started. They have no network, and create no volume.</summary>
internal sealed class PlaceholderContainers(EngineClient client)
{
    private static readonly TimeSpan DiskTimeout = TimeSpan.FromSeconds(50);

    /// <param name="purpose">the value of <see cref="LabelNames.Placeholder"/></param>
    /// <exception cref="RuntimeException">with the status NotFound if the engine lacks the image</exception>
    public async Task<string> CreateAsync(string name, string image, string purpose, CancellationToken ct)
    {
        var found = await client.RequestAsync((docker, token) => docker.Images.InspectImageAsync(image, token), ct);
        var body = new CreateContainerParameters
        {
            Name = name,
            Image = found.ID,
            Entrypoint = ["/never-started"],
            Labels = new Dictionary<string, string> { [LabelNames.Placeholder] = purpose },
            HostConfig = new HostConfig
            {
                NetworkMode = "none",
                // The engine would copy each VOLUME of the image into an anonymous volume.
                Tmpfs = (found.Config?.Volumes?.Keys ?? []).ToDictionary(path => path, _ => ""),
            },
        };
        var created = await client.RequestAsync(
            (docker, token) => docker.Containers.CreateContainerAsync(body, token), DiskTimeout, ct);
        return created.ID;
    }

    public Task<IList<ContainerListResponse>> ListAsync(string purpose, CancellationToken ct) =>
        client.QueryContainersAsync(
            new() { All = true, Filters = Filters.Of(("label", [$"{LabelNames.Placeholder}={purpose}"])) }, ct);

    public Task RemoveAsync(string nameOrId, CancellationToken ct) => client.RequestUnlessMissingAsync(
        (docker, token) => docker.Containers.RemoveContainerAsync(nameOrId, new() { RemoveVolumes = true }, token),
        DiskTimeout, ct);
}
