using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Commands.Traffic;

namespace Orchestrator.Client.Commands.Usage;

/// <summary>Joins the usage and traffic of several namespaces, with qualified names.</summary>
internal sealed class ClusterUsage(IReadOnlyList<NamespaceView> views)
{
    public async Task<UsageDto> ReadAsync(CancellationToken ct)
    {
        var parts = await NamespaceView.ReadAsync(views, async view =>
        {
            var usage = await view.Cli.Api.GetUsageAsync(ct);
            foreach (var task in usage.Tasks)
                (task.Name, task.Service) = (view.Qualify(task.Name), view.Qualify(task.Service));
            return usage;
        }, ct);
        return parts[0] with { Tasks = [.. parts.SelectMany(part => part.Tasks)] };
    }

    public async Task<TrafficDto> ReadTrafficAsync(CancellationToken ct)
    {
        var parts = await NamespaceView.ReadAsync(views, async view =>
        {
            var traffic = await view.Cli.Api.GetTrafficAsync(ct);
            foreach (var service in traffic.Services)
            {
                service.Name = view.Qualify(service.Name);
                foreach (var caller in service.Callers.Where(caller => caller.Kind == "service"))
                    caller.Name = view.Qualify(caller.Name);
            }
            return traffic;
        }, ct);
        return new TrafficDto
        {
            Services = [.. parts.SelectMany(part => part.Services)],
            WindowSeconds = parts.Min(part => part.WindowSeconds),
            Warnings = [.. parts.SelectMany(part => part.Warnings).Distinct()],
        };
    }
}
