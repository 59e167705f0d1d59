using System.Text.Json.Nodes;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Manager.Api.Containers;

/// <summary>Rejects the start of a container that would endanger a service's data.</summary>
internal static class ContainerStarts
{
    /// <param name="container">the engine's inspect response</param>
    public static async Task RequireSafeAsync(
        EngineGuard guard, NodeEngine engine, JsonNode container, CancellationToken ct)
    {
        var isTask = container.Field("Config").Field("Labels").Text(LabelNames.TaskId).Length > 0;
        var status = container.Field("State").Text("Status");
        try
        {
            if (isTask && status is "exited" or "created") // it would run beside its replacement, on the same volumes
                throw ApiException.Conflict(
                    "this container belongs to a service, which starts its tasks itself. To stop and start a service, "
                    + "use swarmnet service scale; to copy its data, use swarmnet volume backup");
            await ContainerVolumes.RequireCurrentAsync(guard, container, ct);
            if (!isTask)
                await guard.RequireNoSecondServerAsync(container, ct);
        }
        catch (ApiException) when (container.Field("HostConfig").IsTrue("AutoRemove") && status == "created")
        {
            // The engine does the same after a failed start, and "docker run --rm" waits for the removal.
            await TryRemoveAsync(engine, container.Text("Id"), ct);
            throw;
        }
    }

    private static async Task TryRemoveAsync(NodeEngine engine, string id, CancellationToken ct)
    {
        try
        {
            await engine.CallAsync(HttpMethod.Delete, $"/containers/{id}?v=1", null, ct);
        }
        catch (ApiException)
        {
            // The client needs the reason for the rejection instead.
        }
    }
}
