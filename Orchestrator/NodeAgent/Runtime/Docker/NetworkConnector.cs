using System.Net;
using System.Text.Json;
using Docker.DotNet.Models;
using Orchestrator.Core.Names;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Connects a created container to further networks: before API 1.44, creation accepts only one.</summary>
/// <remarks>A label lists them, so that a container never starts with one missing after a daemon crash.</remarks>
internal sealed class NetworkConnector(EngineClient client)
{
    /// <summary>Idempotent.</summary>
    /// <param name="endpoints">keyed by the engine's network name</param>
    public async Task ConnectAsync(
        string containerId, Dictionary<string, EndpointSettings> endpoints, CancellationToken ct)
    {
        foreach (var (network, endpoint) in endpoints)
        {
            var request = new NetworkConnectParameters { Container = containerId, EndpointConfig = endpoint };
            try
            {
                await client.RequestAsync(
                    (docker, token) => docker.Networks.ConnectNetworkAsync(network, request, token), ct);
            }
            catch (RuntimeException e) when (e.Status() == HttpStatusCode.Forbidden)
            {
                // The container is running and already connected.
            }
            catch (RuntimeException e) when (e.Status() is not null)
            {
                // The container or network was just removed; the next attempt handles that.
                throw RuntimeException.Unavailable($"the container cannot join network {network}: {e.Message}", e);
            }
        }
    }

    public async Task CompleteAsync(ContainerInspectResponse container, CancellationToken ct)
    {
        if (container.State?.Status == "created"
            && ContainerLabels.Find(container.Config?.Labels, LabelNames.PendingNetworks) is { } label)
            await ConnectAsync(container.ID, Read(label), ct);
    }

    public static string Write(Dictionary<string, EndpointSettings> endpoints) =>
        JsonSerializer.Serialize(endpoints, EngineJson.Default.DictionaryStringEndpointSettings);

    private static Dictionary<string, EndpointSettings> Read(string label) =>
        JsonSerializer.Deserialize(label, EngineJson.Default.DictionaryStringEndpointSettings) ?? [];
}
