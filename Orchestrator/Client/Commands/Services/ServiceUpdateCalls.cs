using Orchestrator.Client.Commands.Scheduling;

namespace Orchestrator.Client.Commands.Services;

internal static class ServiceUpdateCalls
{
    /// <param name="auth">credentials for the image's registry; null keeps the stored ones</param>
    public static async Task UpdateAsync(
        Invocation cli, ServiceDto service, bool rollback, string? auth, CancellationToken ct)
    {
        var response = await SendAsync(
            cli, service.Spec, () => cli.Api.UpdateServiceAsync(service, rollback, auth, ct), ct);
        Warn(cli, response.Warnings);
    }

    public static async Task<string> CreateAsync(
        Invocation cli, ServiceSpecDto spec, string? auth, CancellationToken ct)
    {
        var response = await SendAsync(cli, spec, () => cli.Api.CreateServiceAsync(spec, auth, ct), ct);
        Warn(cli, response.Warnings);
        return response.Id;
    }

    public static async Task<ServiceChangeDto> PlanUpdateAsync(Invocation cli, ServiceDto service, CancellationToken ct)
    {
        var plan = await SendAsync(
            cli, service.Spec, () => cli.Api.CompareServiceAsync(service, skipsAdmission: false, ct), ct);
        Warn(cli, plan.Warnings);
        return plan;
    }

    /// <summary>A dry run of the placement of a new service's tasks.</summary>
    public static async Task<PlacementPlanDto> PlanAsync(Invocation cli, ServiceSpecDto spec, CancellationToken ct)
    {
        var plan = await SendAsync(cli, spec, () => cli.Api.PlanPlacementAsync(spec, ct), ct);
        Warn(cli, plan.Warnings);
        return plan;
    }

    public static void Warn(Invocation cli, IReadOnlyList<string>? warnings)
    {
        cli.ShownWarnings.UnionWith(warnings ?? []);
        foreach (var warning in warnings ?? [])
            cli.Error.WriteLine($"Warning: {warning}");
    }

    /// <summary>Sends a spec if the daemon supports its features. Without ingress, suggests host mode.</summary>
    private static async Task<T> SendAsync<T>(
        Invocation cli, ServiceSpecDto spec, Func<Task<T>> send, CancellationToken ct)
    {
        await cli.Api.RequirePodsAsync(spec, ct);
        try
        {
            return await send();
        }
        catch (CliException e) when (e.Code == ErrorCodes.IngressUnavailable
            && spec.EndpointSpec?.Ports?.FirstOrDefault(port => port.PublishMode == "ingress") is { } port)
        {
            var published = port.PublishedPort == 0 ? "" : $"published={port.PublishedPort},";
            throw new CliException(
                e.ExitCode, e.Message, e.Where,
                $"Publish the port in host mode: --publish {published}target={port.TargetPort},mode=host");
        }
    }
}
