using System.Net;
using System.Text.Json;
using Docker.DotNet.Models;
using Orchestrator.Core.Names;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>
/// Networks that a container could not be given with its creation: engines before API 1.44 take one. A label holds them
/// too, so that a daemon that was killed in between leaves no container that starts without a network of its task.
/// </summary>
internal sealed class NetworkJoins(EngineClient client)
{
    /// <summary>May be repeated.</summary>
    /// <param name="joins">by the engine's name of the network</param>
    public async Task JoinAsync(
        string containerId, Dictionary<string, EndpointSettings> joins, CancellationToken ct)
    {
        foreach (var (network, endpoint) in joins)
        {
            var join = new NetworkConnectParameters { Container = containerId, EndpointConfig = endpoint };
            try
            {
                await client.AskAsync(
                    (docker, token) => docker.Networks.ConnectNetworkAsync(network, join, token), ct);
            }
            catch (RuntimeException e) when (e.Status() == HttpStatusCode.Forbidden)
            {
                // It runs, and is on it.
            }
            catch (RuntimeException e) when (e.Status() is not null)
            {
                // Container or network has just gone: the next attempt sees to it.
                throw new RuntimeException(
                    RuntimeFailure.Unavailable, $"the container cannot join network {network}: {e.Message}", e);
            }
        }
    }

    /// <summary>As <see cref="JoinAsync"/>, for a container of which only the engine knows.</summary>
    public async Task CompleteAsync(ContainerInspectResponse container, CancellationToken ct)
    {
        if (container.State?.Status == "created"
            && ContainerLabels.Find(container.Config?.Labels, LabelNames.Joins) is { } joins)
            await JoinAsync(container.ID, Read(joins), ct);
    }

    public static string Write(Dictionary<string, EndpointSettings> joins) =>
        JsonSerializer.Serialize(joins, EngineJson.Default.DictionaryStringEndpointSettings);

    private static Dictionary<string, EndpointSettings> Read(string label) =>
        JsonSerializer.Deserialize(label, EngineJson.Default.DictionaryStringEndpointSettings) ?? [];
}
