using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Client;

namespace Orchestrator.Cli.Commands.Services;

/// <summary>Sends a changed specification.</summary>
internal static class ServiceUpdateCalls
{
    /// <param name="auth">credentials for the image's registry; null: those that are stored stay</param>
    public static async Task UpdateAsync(
        Invocation run, ServiceDto service, bool rollback, string? auth, CancellationToken ct)
    {
        var path = ApiQuery.With(
            ApiQuery.Path("services", service.Id, "/update"),
            ("version", Invariantly.Text(service.Version.Index)),
            ("registryAuthFrom", auth is null ? "spec" : null),
            ("rollback", rollback ? "previous" : null));
        var body = ApiBody.Of(service.Spec, WireJson.Default.ServiceSpecDto) with { RegistryAuth = auth };
        var answer = await WithPublishHintAsync(
            service.Spec, () => run.Api.PostAsync(path, body, WireJson.Default.ServiceUpdateResponseDto, ct));
        Warn(run, answer.Warnings);
    }

    public static async Task<string> CreateAsync(
        Invocation run, ServiceSpecDto spec, string? auth, CancellationToken ct)
    {
        var body = ApiBody.Of(spec, WireJson.Default.ServiceSpecDto) with { RegistryAuth = auth };
        var answer = await WithPublishHintAsync(
            spec, () => run.Api.PostAsync("/services/create", body, WireJson.Default.ServiceCreateResponseDto, ct));
        Warn(run, answer.Warnings);
        return answer.Id;
    }

    /// <summary>Says what becomes of the service as it was last read.</summary>
    /// <param name="verb"><c>rollback</c>, <c>promote</c> or <c>abort</c></param>
    public static Task DecideAsync(
        Invocation run, ServiceDto service, string verb, CancellationToken ct, params (string, string?)[] arguments) =>
        run.Api.PostAsync(
            ApiQuery.With(
                $"/swarmnet/v1{ApiQuery.Path("services", service.Id, "/" + verb)}",
                [("version", Invariantly.Text(service.Version.Index)), .. arguments]), body: null, ct);

    /// <summary>What another specification would come to.</summary>
    public static async Task<ServiceChangeDto> PlanUpdateAsync(Invocation run, ServiceDto service, CancellationToken ct)
    {
        var plan = await WithPublishHintAsync(service.Spec, () => CompareAsync(run, service, ct));
        Warn(run, plan.Warnings);
        return plan;
    }

    /// <summary>As <see cref="PlanUpdateAsync"/>, and says nothing.</summary>
    public static Task<ServiceChangeDto> CompareAsync(Invocation run, ServiceDto service, CancellationToken ct) =>
        run.Api.PostAsync(
            $"/swarmnet/v1{ApiQuery.Path("services", service.Id, "/changes")}",
            ApiBody.Of(service.Spec, WireJson.Default.ServiceSpecDto), WireJson.Default.ServiceChangeDto, ct);

    /// <summary>Where its tasks would go.</summary>
    public static async Task<PlacementPlanDto> PlanAsync(Invocation run, ServiceSpecDto spec, CancellationToken ct)
    {
        var plan = await WithPublishHintAsync(spec, () => PlaceAsync(run, spec, ct));
        Warn(run, plan.Warnings);
        return plan;
    }

    /// <summary>As <see cref="PlanAsync"/>, and says nothing.</summary>
    public static Task<PlacementPlanDto> PlaceAsync(Invocation run, ServiceSpecDto spec, CancellationToken ct) =>
        run.Api.PostAsync(
            "/swarmnet/v1/explain/services", ApiBody.Of(spec, WireJson.Default.ServiceSpecDto),
            WireJson.Default.PlacementPlanDto, ct);

    private static void Warn(Invocation run, IReadOnlyList<string>? warnings)
    {
        foreach (var warning in warnings ?? [])
            run.Error.WriteLine($"Warning: {warning}");
    }

    /// <summary>Where no port can be published on every node, it can on the hosts that run a task: say how.</summary>
    private static async Task<T> WithPublishHintAsync<T>(ServiceSpecDto spec, Func<Task<T>> send)
    {
        try
        {
            return await send();
        }
        catch (CliException e) when (e.Fix is null && IsAboutIngressPorts(e.Message)
            && spec.EndpointSpec?.Ports?.FirstOrDefault(port => port.PublishMode == "ingress") is { } port)
        {
            var published = port.PublishedPort == 0 ? "" : $"published={port.PublishedPort},";
            throw new CliException(
                e.ExitCode, e.Message, e.Where,
                $"Publish it on the hosts: --publish {published}target={port.TargetPort},mode=host");
        }
    }

    private static bool IsAboutIngressPorts(string message) =>
        message.Contains("ingress mode", StringComparison.Ordinal)
        || message.Contains("mode=ingress", StringComparison.Ordinal);
}
