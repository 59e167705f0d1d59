using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Tasks;
using Orchestrator.Manager.LogArchive;

namespace Orchestrator.Manager.Api.Logs;

internal sealed class LogEndpoints(ApiContext context)
{
    /// <summary>A shorter text is more likely a mistyped name than the beginning of an ID.</summary>
    private const int MinPrefixLength = 6;

    public void Map(IEndpointRouteBuilder routes)
    {
        MapLogs("/services/{id}/logs", ServiceAsync);
        MapLogs("/tasks/{id}/logs", TaskAsync);
        MapLogs("/swarmnet/v1/stacks/{id}/logs", StackAsync);
        MapLogs("/swarmnet/v1/logs", NamespaceAsync);

        void MapLogs(string path, Func<HttpContext, ManagerContext, CancellationToken, Task> handler) => routes.MapGet(
            path, http => context.WhileManagerAsync(http, (manager, ct) => handler(http, manager, ct)))
            .Requires(Verb.Read, "log");
    }

    /// <summary>A period includes the earlier services of the same name.</summary>
    private static async Task ServiceAsync(HttpContext http, ManagerContext manager, CancellationToken ct)
    {
        Service service;
        try
        {
            service = Lookups.Service(manager.State, http.RouteText("id"));
        }
        catch (ApiException e) when (e.Status == StatusCodes.Status404NotFound)
        {
            await RemovedAsync(http, manager, e, ct);
            return;
        }
        CommandOutput.Require(manager, service.Id, service.Spec);
        var log = await ReadingAsync(http, manager, group => group.Name == service.Spec.Name, _ => true, ct);
        await ServicesAsync(http, manager, [service], log, service.Spec.Template.Container.Tty, ct);
    }

    /// <summary>Merges the logs of the stack's services by time. A period includes its removed services.</summary>
    private static async Task StackAsync(HttpContext http, ManagerContext manager, CancellationToken ct)
    {
        var stack = http.RouteText("id");
        var services = new StackObjects(manager.State, stack).Services.ToList();
        var names = services.Select(service => service.Spec.Name).ToHashSet();
        var log = await ReadingAsync(
            http, manager, group => group.Stack == stack || names.Contains(group.Name), _ => true, ct);
        if (services.Count == 0 && log.Archived is { IsEmpty: true, HasDroppedLines: false })
            throw ApiException.Missing($"nothing found in stack: {stack}");
        await ServicesAsync(http, manager, services, log, tty: false, ct);
    }

    private static async Task NamespaceAsync(HttpContext http, ManagerContext manager, CancellationToken ct) =>
        await ServicesAsync(
            http, manager, manager.State.Services.Values,
            await ReadingAsync(http, manager, _ => true, _ => true, ct), tty: false, ct);

    private static async Task TaskAsync(HttpContext http, ManagerContext manager, CancellationToken ct)
    {
        var state = manager.State;
        ServiceTask task;
        try
        {
            task = Lookups.Task(state, http.RouteText("id"));
        }
        catch (ApiException e) when (e.Status == StatusCodes.Status404NotFound)
        {
            await RemovedAsync(http, manager, e, ct);
            return;
        }
        var spec = state.SpecOf(task);
        CommandOutput.Require(manager, task.ServiceId, spec);
        var log = await ReadingAsync(
            http, manager, group => group.Name == spec.Name, source => source.TaskId == task.Key, ct);
        ContainerChoice.Require(state, [task], [], log.Options.Container);
        await Response(http, manager, spec.Template.Container.Tty, log).SendAsync(log.ReadAsync([task], ct), ct);
    }

    /// <summary>Finds a service or a task that only the archive has.</summary>
    private static async Task RemovedAsync(
        HttpContext http, ManagerContext manager, ApiException notFound, CancellationToken ct)
    {
        var text = http.RouteText("id");
        var all = await ViewAsync(manager, _ => true, ct);
        var isName = all.Groups.Any(group => group.Name == text);
        var groups = (isName
            ? all.Groups.Where(group => group.Name == text)
            : all.Sources.Select(found => found.Source).Where(HasId).Select(source => source.Group)).ToHashSet();
        var log = await ReadingAsync(http, manager, groups.Contains, source => isName || HasId(source), ct);
        if (log.Archived is { IsEmpty: true, HasDroppedLines: false })
            throw log.Archived.Denial ?? notFound;
        await Response(http, manager, tty: false, log).SendAsync(log.ReadAsync([], ct), ct);

        bool HasId(ArchiveSource source) => text.Length >= MinPrefixLength
            && (source.ServiceId.StartsWith(text, StringComparison.Ordinal)
                || source.TaskId.StartsWith(text, StringComparison.Ordinal));
    }

    private static Task ServicesAsync(
        HttpContext http, ManagerContext manager, IEnumerable<Service> selected, LogReading reading, bool tty,
        CancellationToken ct)
    {
        var (state, options) = (manager.State, reading.Options);
        ImmutableArray<ServiceId> services =
            [.. selected.Where(service => CommandOutput.MayRead(manager, service)).Select(service => service.Id)];
        var log = new ServiceLog(manager, services, reading) { Filter = new(http.Argument("task")) };
        if (reading.Archived.IsEmpty)
        {
            ContainerChoice.Require(
                state, services.SelectMany(service => state.TasksOf(service).Values),
                services.Select(state.Service).OfType<Service>(), options.Container);
            if (!options.Follow && !log.HasTasks)
                throw ApiException.Missing($"no task matches this slot, node or ID prefix: {log.Filter.Text}");
        }
        return Response(http, manager, tty, reading).SendAsync(log.ReadAsync(ct), ct);
    }

    private static Task<ArchiveView> ViewAsync(
        ManagerContext manager, Func<ArchiveGroup, bool> groups, CancellationToken ct) => ArchiveView.OpenAsync(
        manager.Archive,
        group => group.Kind == ArchiveKind.Output && group.Namespace == manager.Namespace && groups(group), ct);

    private static async Task<LogReading> ReadingAsync(
        HttpContext http, ManagerContext manager, Func<ArchiveGroup, bool> groups, Func<ArchiveSource, bool> sources,
        CancellationToken ct)
    {
        var (options, search) = (LogRequestReader.Options(http), LogSearch.Of(http));
        var (view, filter) = (await ViewAsync(manager, groups, ct), new TaskFilter(http.Argument("task")));
        var archived = new ArchivedLog(
            view, manager, options, search, source => sources(source) && filter.Selects(source));
        await archived.HideCommandsAsync(manager, ct);
        return new(manager, options, search, archived);
    }

    private static LogResponse Response(HttpContext http, ManagerContext manager, bool tty, LogReading log)
    {
        var options = log.Options;
        tty &= !options.SelectsContainers; // the containers' TTY settings may differ, so their lines are always framed
        var format = new LogFrameFormat(!tty, http.Flag("timestamps"), http.Flag("details"), options.SelectsContainers);
        return tty && log.Search is not null
            ? throw ApiException.Bad("cannot search this log: terminal output (--tty) is not split into lines")
            : new LogResponse(http, manager, format, log);
    }
}
