using Orchestrator.Client.Commands.Scheduling;

namespace Orchestrator.Client.Commands.Services;

internal static class ServiceUpdateCalls
{
    /// <param name="auth">credentials for the image's registry; null keeps the stored ones</param>
    public static Task UpdateAsync(
        Invocation cli, ServiceDto service, bool rollback, string? auth, CancellationToken ct) => SendAsync(
        cli, service.Spec, () => cli.Api.UpdateServiceAsync(service, rollback, auth, ct), reply => reply.Warnings);

    public static async Task<string> CreateAsync(
        Invocation cli, ServiceSpecDto spec, string? auth, CancellationToken ct) =>
        (await SendAsync(
            cli, spec, () => cli.Api.CreateServiceAsync(spec, auth, ct), reply => reply.Warnings)).Id;

    public static Task<ServiceChangeDto> PlanUpdateAsync(Invocation cli, ServiceDto service, CancellationToken ct) =>
        SendAsync(
            cli, service.Spec,
            () => cli.Api.CompareServiceAsync(service, cli.IsOn(SpecChanges.ShowValues), ct),
            plan => plan.Warnings);

    /// <summary>A dry run of the placement of a new service's tasks.</summary>
    public static Task<PlacementPlanDto> PlanAsync(Invocation cli, ServiceSpecDto spec, CancellationToken ct) =>
        SendAsync(cli, spec, () => cli.Api.PlanPlacementAsync(spec, ct), plan => plan.Warnings);

    /// <summary>Sends a spec and prints its warnings. Without ingress, suggests host mode.</summary>
    private static async Task<T> SendAsync<T>(
        Invocation cli, ServiceSpecDto spec, Func<Task<T>> send, Func<T, IReadOnlyList<string>?> warningsOf)
    {
        try
        {
            var response = await send();
            cli.Warn(warningsOf(response));
            return response;
        }
        catch (CliException e) when (e.Code == ErrorCodes.IngressUnavailable
            && spec.EndpointSpec?.Ports?.FirstOrDefault(port => port.PublishMode == "ingress") is { } port)
        {
            var published = port.PublishedPort == 0 ? "" : $"published={port.PublishedPort},";
            throw e.WithFix($"Publish the port in host mode: --publish {published}target={port.TargetPort},mode=host");
        }
    }
}
