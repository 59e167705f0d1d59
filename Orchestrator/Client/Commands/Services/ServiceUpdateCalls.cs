using Orchestrator.Client.Commands.Scheduling;

namespace Orchestrator.Client.Commands.Services;

internal static class ServiceUpdateCalls
{
    /// <param name="auth">credentials for the image's registry; null keeps the stored ones</param>
    public static async Task UpdateAsync(
        Invocation cli, ServiceDto service, bool rollback, string? auth, CancellationToken ct)
    {
        await cli.Api.RequirePodsAsync(service.Spec, ct);
        var response = await WithPublishHintAsync(
            service.Spec, () => cli.Api.UpdateServiceAsync(service, rollback, auth, ct));
        Warn(cli, response.Warnings);
    }

    public static async Task<string> CreateAsync(
        Invocation cli, ServiceSpecDto spec, string? auth, CancellationToken ct)
    {
        await cli.Api.RequirePodsAsync(spec, ct);
        var response = await WithPublishHintAsync(spec, () => cli.Api.CreateServiceAsync(spec, auth, ct));
        Warn(cli, response.Warnings);
        return response.Id;
    }

    public static async Task<ServiceChangeDto> PlanUpdateAsync(Invocation cli, ServiceDto service, CancellationToken ct)
    {
        await cli.Api.RequirePodsAsync(service.Spec, ct);
        var plan = await WithPublishHintAsync(
            service.Spec, () => cli.Api.CompareServiceAsync(service, skipsAdmission: false, ct));
        Warn(cli, plan.Warnings);
        return plan;
    }

    /// <summary>A dry run of the placement of a new service's tasks.</summary>
    public static async Task<PlacementPlanDto> PlanAsync(Invocation cli, ServiceSpecDto spec, CancellationToken ct)
    {
        await cli.Api.RequirePodsAsync(spec, ct);
        var plan = await WithPublishHintAsync(spec, () => cli.Api.PlanPlacementAsync(spec, ct));
        Warn(cli, plan.Warnings);
        return plan;
    }

    public static void Warn(Invocation cli, IReadOnlyList<string>? warnings)
    {
        cli.ShownWarnings.UnionWith(warnings ?? []);
        foreach (var warning in warnings ?? [])
            cli.Error.WriteLine($"Warning: {warning}");
    }

    private static async Task<T> WithPublishHintAsync<T>(ServiceSpecDto spec, Func<Task<T>> send)
    {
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
