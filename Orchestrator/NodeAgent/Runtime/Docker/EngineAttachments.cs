using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <inheritdoc cref="IEngineAttachments"/>
internal sealed partial class EngineAttachments(EngineClient client, ClusterId cluster, ILogger log)
    : IEngineAttachments
{
    private const int ShortIdLength = 12;
    private const int MaxNameLength = 253;
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(50);

    /// <remarks>Inspecting a network also finds the containers that are still starting. It is not enough by itself,
    /// because it lists only one endpoint per container, which may not be the one in use.</remarks>
    public async Task<ImmutableArray<string>> EndpointsAsync(CancellationToken ct)
    {
        var networks = await NetworksAsync(ct);
        var ids = (await ContainersAsync(networks, all: false, ct)).SelectMany(EndpointsOf).ToList();
        foreach (var network in networks)
        {
            var details = await client.RequestAsync(
                (docker, token) => docker.Networks.InspectNetworkAsync(network.ID, token), ct);
            ids.AddRange(details.Containers?.Values.Select(endpoint => endpoint.EndpointID) ?? []);
        }
        return [.. ids.Distinct()];
    }

    public async Task<Dictionary<string, ImmutableArray<string>>> NamesAsync(
        IReadOnlySet<string> endpoints, CancellationToken ct)
    {
        var names = new Dictionary<string, ImmutableArray<string>>(StringComparer.Ordinal);
        foreach (var listed in await ContainersAsync(await NetworksAsync(ct), all: false, ct))
        {
            if (!EndpointsOf(listed).Any(endpoints.Contains)
                || await client.FindContainerAsync(listed.ID, ct) is not { } container)
                continue;
            foreach (var endpoint in container.NetworkSettings?.Networks?.Values ?? [])
                if (endpoint.EndpointID is { } id && endpoints.Contains(id))
                    names[id] = NamesOf(container, endpoint);
        }
        return names;
    }

    public async Task<bool> RestartFailedAsync(CancellationToken ct)
    {
        var allStarted = true;
        foreach (var listed in await ContainersAsync(await NetworksAsync(ct), all: true, ct))
        {
            if (listed.State != "exited" || ContainerLabels.Owner(listed.Labels, cluster) is not null
                || await client.FindContainerAsync(listed.ID, ct) is not { } container
                || !FailedOnNetworkDriver(container))
                continue;
            var name = container.Name.TrimStart('/');
            try
            {
                await client.RequestAsync(
                    (docker, token) => docker.Containers.StartContainerAsync(listed.ID, null, token), StartTimeout, ct);
                LogRestarted(name);
            }
            catch (RuntimeException e) when (e.Status() is not null)
            {
                LogNotRestarted(name, e.Message);
                allStarted = false;
            }
        }
        return allStarted;
    }

    /// <summary>Whether the overlay driver made the container's automatic restart fail. A container that a user has
    /// stopped has no error, and one that has never run is not "exited".</summary>
    private static bool FailedOnNetworkDriver(ContainerInspectResponse container) =>
        container.HostConfig?.RestartPolicy?.Name
            is RestartPolicyKind.Always or RestartPolicyKind.UnlessStopped or RestartPolicyKind.OnFailure
        && container.State is { Status: "exited", Error: { } error }
        && error.Contains(EngineNetworks.Driver, StringComparison.Ordinal);

    private static ImmutableArray<string> NamesOf(ContainerInspectResponse container, EndpointSettings endpoint)
    {
        string[] names =
        [
            container.Name.TrimStart('/'), container.ID[..ShortIdLength], container.Config?.Hostname ?? "",
            .. endpoint.Aliases ?? [],
        ];
        return [.. names.Where(name => name.Length is > 0 and <= MaxNameLength).Distinct()];
    }

    private static IEnumerable<string> EndpointsOf(ContainerListResponse container) =>
        container.NetworkSettings?.Networks?.Values.Select(endpoint => endpoint.EndpointID ?? "") ?? [];

    private Task<IList<NetworkResponse>> NetworksAsync(CancellationToken ct) =>
        client.QueryNetworksAsync(new() { Filters = Filters.Of(("driver", [EngineNetworks.Driver])) }, ct);

    private async Task<IList<ContainerListResponse>> ContainersAsync(
        IList<NetworkResponse> networks, bool all, CancellationToken ct)
    {
        if (networks.Count == 0)
            return [];
        // A container whose start failed may have only the network's name.
        var keys = networks.SelectMany(network => new[] { network.ID, network.Name }).Distinct().ToArray();
        var attached = new ContainersListParameters { All = all, Filters = Filters.Of(("network", keys)) };
        return await client.QueryContainersAsync(attached, ct);
    }

    [LoggerMessage(LogLevel.Information, "Started container {Name}, which was waiting for its overlay network")]
    private partial void LogRestarted(string name);

    [LoggerMessage(LogLevel.Warning, "Container {Name} is still waiting for its overlay network: {Reason}")]
    private partial void LogNotRestarted(string name, string reason);
}
