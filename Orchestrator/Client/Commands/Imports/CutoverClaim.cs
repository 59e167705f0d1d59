using System.Text.Json.Nodes;
using Orchestrator.Client.Commands.Imports.Planning;

namespace Orchestrator.Client.Commands.Imports;

/// <summary>Ensures that only one command at a time migrates a service from Docker Swarm. A command claims the service
/// by storing a fencing token in its <see cref="CutoverRecord"/> label. The token is the service version that the
/// command read while planning. A newer command can take over, which makes the older one fail at its next step. A
/// killed command therefore leaves no stale lock. Swarm's version check makes each step atomic.</summary>
internal static class CutoverClaim
{
    /// <summary>Applies a command's first change to a service. Fails if the service changed after planning.</summary>
    public static Task ClaimAsync(
        this OldSwarmClient swarm, OldService service, Func<JsonObject, JsonObject> change, CancellationToken ct) =>
        swarm.ChangeServiceAsync(service.Id, spec =>
        {
            var current = new OldService(service.Current, spec);
            if (current.Record?.Owner != service.Record?.Owner || current.Record?.Phase != service.Record?.Phase)
                throw ClaimLost(service);
            if (!JsonNode.DeepEquals(current.Original, service.Original))
                throw new CliException(ExitCode.Conflict, $"Swarm service {service.Name} has just been changed");
            return Claim(service, change(spec));
        }, ct);

    public static Task ChangeClaimedAsync(
        this OldSwarmClient swarm, OldService service, Func<JsonObject, JsonObject> change, CancellationToken ct) =>
        swarm.ChangeServiceAsync(
            service.Id, spec => IsClaimed(service, spec) ? Claim(service, change(spec)) : throw ClaimLost(service), ct);

    public static async Task<bool> IsClaimedAsync(
        this OldSwarmClient swarm, OldService service, CancellationToken ct) =>
        IsClaimed(service, await swarm.ReadSpecAsync(service.Id, ct));

    public static async Task RequireClaimsAsync(
        this OldSwarmClient swarm, IEnumerable<OldService> services, CancellationToken ct)
    {
        foreach (var service in services)
            if (!await swarm.IsClaimedAsync(service, ct))
                throw ClaimLost(service);
    }

    public static CliException ClaimLost(OldService service) => new(
        ExitCode.Conflict, $"another command has taken over Swarm service {service.Name}", null,
        "Wait until that command has ended, and check the state with swarmnet import swarm.");

    private static bool IsClaimed(OldService service, JsonObject spec) =>
        CutoverRecord.Of(spec)?.Owner == service.Current.Version.Index;

    private static JsonObject Claim(OldService service, JsonObject spec) => CutoverRecord.Of(spec) is { } record
        ? (record with { Owner = service.Current.Version.Index }).Store(spec)
        : spec;
}
