using System.Text.Json.Nodes;
using Orchestrator.Client.Commands.Imports.Planning;

namespace Orchestrator.Client.Commands.Imports;

/// <summary>Ensures that only one command at a time migrates a service from Docker Swarm. A command locks the service
/// by storing a fencing token in its <see cref="CutoverRecord"/> label. The token is the service version that the
/// command read while planning. A newer command can take over, which makes the older one fail at its next step. A
/// killed command therefore leaves no stale lock. Swarm's version check makes each step atomic.</summary>
internal static class CutoverLock
{
    /// <summary>Applies a command's first change to a service. Fails if the service changed after planning.</summary>
    public static Task LockAsync(
        this OldSwarmClient swarm, OldService service, Func<JsonObject, JsonObject> change, CancellationToken ct) =>
        swarm.ChangeServiceAsync(service.Id, spec =>
        {
            var current = new OldService(service.Current, spec);
            if (current.Record?.Owner != service.Record?.Owner || current.Record?.Phase != service.Record?.Phase)
                throw LockLost(service);
            if (!JsonNode.DeepEquals(current.Original, service.Original))
                throw new CliException(ExitCode.Conflict, $"Swarm service {service.Name} has just been changed");
            return WithLock(service, change(spec));
        }, ct);

    public static Task ChangeLockedAsync(
        this OldSwarmClient swarm, OldService service, Func<JsonObject, JsonObject> change, CancellationToken ct) =>
        swarm.ChangeServiceAsync(service.Id,
            spec => HoldsLock(service, spec) ? WithLock(service, change(spec)) : throw LockLost(service), ct);

    public static async Task<bool> HoldsLockAsync(
        this OldSwarmClient swarm, OldService service, CancellationToken ct) =>
        HoldsLock(service, await swarm.ReadSpecAsync(service.Id, ct));

    public static async Task RequireLocksAsync(
        this OldSwarmClient swarm, IEnumerable<OldService> services, CancellationToken ct)
    {
        foreach (var service in services)
            if (!await swarm.HoldsLockAsync(service, ct))
                throw LockLost(service);
    }

    public static CliException LockLost(OldService service) => new(
        ExitCode.Conflict, $"another command has taken over Swarm service {service.Name}", null,
        "Wait until that command has ended, and check the state with swarmnet import swarm.");

    private static bool HoldsLock(OldService service, JsonObject spec) =>
        CutoverRecord.Of(spec)?.Owner == service.Current.Version.Index;

    private static JsonObject WithLock(OldService service, JsonObject spec) => CutoverRecord.Of(spec) is { } record
        ? (record with { Owner = service.Current.Version.Index }).Store(spec)
        : spec;
}
