using System.Globalization;
using Orchestrator.Client.Commands.Gateway;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Syntax;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Services;

internal static class ServiceListCommand
{
    public static CliCommand Build() => new("service ls", "List the services.", RunAsync)
    {
        Examples =
            ["swarmnet service ls", "swarmnet service ls --filter label=tier=web --format '{{.Name}}: {{.Replicas}}'"],
        Flags = [Flag.Filter("id, label, mode, name"), Flag.Format(), Flag.Quiet(), Flag.NoTrunc()],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var withStatus = !cli.IsOn("--quiet");
        Write(cli, await cli.Api.ListServicesAsync(FilterSyntax.ToJson(cli.Filters()), withStatus, ct));
    }

    public static void Write(Invocation cli, IReadOnlyList<ServiceDto> found)
    {
        var inFull = cli.IsOn("--no-trunc");
        var services = found.OrderBy(service => service.Spec.Name, NaturalOrder.Instance).ToList();
        new ListView<ServiceDto>(Columns(inFull, services))
            .Write(cli, services, service => TextFormat.Id(service.Id, inFull));
    }

    private static Column<ServiceDto>[] Columns(bool inFull, List<ServiceDto> services) =>
    [
        new("ID", "ID", service => TextFormat.Id(service.Id, inFull)),
        new("Name", "NAME", service => service.Spec.Name ?? ""),
        new("Mode", "MODE", service => ServiceText.Mode(service.Spec.Mode)),
        new("Replicas", "REPLICAS", ServiceText.Replicas),
        new("Image", "IMAGE", service => TextFormat.Image(service.Spec.TaskTemplate?.ContainerSpec?.Image, inFull)),
        new("Ports", "PORTS", PortFormat.OfService),
        new("URLs", "URLS", service => ServiceUrls.Column(service, inFull),
            IsShown: services.Exists(service => ServiceUrls.Of(service.Spec).Length > 0)),
        new("OneShot", "ONE-SHOT", service => service.OneShot?.State ?? "",
            IsShown: services.Exists(service => service.OneShot is not null)),
        // Otherwise the spec's image would seem to run.
        new("UpdateState", "UPDATE", service => service.UpdateStatus?.State ?? "",
            IsShown: services.Exists(service => service.UpdateStatus?.State is "paused" or "rollback_paused")),
        new("CreatedAt", "CREATED AT", service =>
            service.CreatedAt.UtcDateTime.ToString("O", CultureInfo.InvariantCulture), IsShown: false),
        new("CreatedTime", service => JsonText.Time(service.CreatedAt)),
        new("RunningTasks", service => service.ServiceStatus?.RunningTasks),
        new("DesiredTasks", service => service.ServiceStatus?.DesiredTasks),
        new("CompletedTasks", service => service.ServiceStatus?.CompletedTasks),
    ];
}

internal static class ServiceText
{
    public static string Mode(ServiceModeDto? mode) => (mode switch
    {
        { Global: not null } => ModeNames.Global,
        { ReplicatedJob: not null } => ModeNames.ReplicatedJob,
        { GlobalJob: not null } => ModeNames.GlobalJob,
        _ => ModeNames.Replicated,
    }).Replace('-', ' ');

    /// <summary>Running and desired tasks: <c>2/3</c>.</summary>
    public static string Replicas(ServiceDto service)
    {
        var status = service.ServiceStatus
            ?? new ServiceStatusDto { DesiredTasks = service.Spec.Mode?.Replicated?.Replicas ?? 0 };
        var text = $"{status.RunningTasks}/{status.DesiredTasks}";
        if (service.Spec.Mode?.ReplicatedJob is { } job)
            text += $" ({status.CompletedTasks}/{job.TotalCompletions ?? 1} completed)";
        if (AutoscaledService.PolicyOf(service.Spec) is { } policy)
            text += $" (auto {policy.Min}-{policy.Max})";
        if (service.Spec.TaskTemplate?.Placement?.MaxReplicas is { } max and > 0)
            text += $" (max {max} per node)";
        return text;
    }
}
