using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Services;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Autoscaling;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Manager.Api.Gateway;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Plugins.Reviews;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Tasks;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Scheduling;

/// <summary>Explains placement decisions and pending tasks. Read-only, and evaluates every node.</summary>
/// <remarks>The released API calls a filter's rejections "refusals". A verdict is one node's eligibility.</remarks>
internal sealed class ExplainEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/swarmnet/v1/explain/services/{id}", ExplainServiceAsync).Requires(Verb.Read, "service");
        routes.MapGet("/swarmnet/v1/explain/tasks/{id}", ExplainTaskAsync).Requires(Verb.Read, "task");
        routes.MapGet("/swarmnet/v1/explain/nodes/{id}", ExplainNodeAsync).Requires(Verb.Read, "node");
        routes.MapPost("/swarmnet/v1/explain/services", PlanServiceAsync).OnlyReads().Requires(Verb.Plan, "service");
        new FailureEndpoints(context).Map(routes);
    }

    private DateTimeOffset Now => context.Time.GetUtcNow();

    /// <summary>Explains the placement of the service's next task. That is a pending task, preferably of the current
    /// revision. If no task is pending, it is a hypothetical new replica.</summary>
    private async Task ExplainServiceAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var state = manager.State;
        var service = Lookups.Service(state, http.RouteText("id"));
        PendingTasks[] all = [.. PendingTasks.Of(state, service.Id)];
        var pending = all.FirstOrDefault(tasks => tasks.Revision.Number == service.TemplateRevision)
            ?? all.FirstOrDefault();
        var revision = pending?.Revision ?? state.Revision(service.Id, service.TemplateRevision)
            ?? throw ApiException.Missing($"service {service.Id} has no revision {service.TemplateRevision}");
        var usage = await UsagePlacement.ReadAsync(manager, [service.Spec], http.RequestAborted);
        var next = new Explainer(state, Now, usage).Explain(revision);
        var crashLoops = FailingSlot.Of(state, service.Id, Now);
        var explanation = ExplainMapper.ToDto(state, service, pending, next, crashLoops, UnreadyTasks(state, service));
        if (state.HasMounts(revision.Spec) && CanReachData(state, service, pending, next))
            OmitVolumeAdvice(explanation.Next);
        var domains = await DomainDiagnosis.RunAsync(manager, state, [service], http.RequestAborted);
        explanation.Domains = domains.Count == 0 ? null : [.. domains.Select(FindingMapper.ToDto)];
        explanation.Problems = ProblemsOf(manager, problem => problem.Service?.Id == service.Id);
        explanation.Autoscaling = await AutoscalingExplanation.ReadAsync(manager, state, service, http.RequestAborted);
        await Respond.JsonAsync(http, explanation, WireJson.Default.ServiceExplanationDto);
    }

    /// <summary>Whether the next task has an eligible node, or none is pending and a task is on a live node.</summary>
    private static bool CanReachData(StateSnapshot state, Service service, PendingTasks? pending, Explanation next)
    {
        if (next.EligibleCount > 0)
            return true;
        return pending is null
            && state.ActiveTasksOf(service.Id).Any(task => state.Node(task.NodeId) is { IsDown: false });
    }

    /// <summary>While tasks can reach their data, moving or resetting a volume solves nothing.</summary>
    private static void OmitVolumeAdvice(PlacementDecisionDto next)
    {
        var volumeRejections = next.Refusals.Where(rejection => rejection.Filter == "volumes");
        foreach (var rejectedNode in volumeRejections.SelectMany(rejection => rejection.Shown))
            (rejectedNode.Remedy, rejectedNode.RemedyArguments) =
                ("nothing is needed: tasks run on the node that has their data", null);
        if (next.Reason is not null)
            next.Reason = $"no suitable node ({string.Join("; ", next.Refusals.Select(item => item.Summary))})";
    }

    private static ServiceTask[] UnreadyTasks(StateSnapshot state, Service service) =>
    [
        .. state.TasksOf(service.Id).Values.Where(task => task is
        {
            Desired: TaskState.Running, Status: { State: TaskState.Starting or TaskState.Running, Error.Length: > 0 },
        }).OrderBy(task => task.Slot),
    ];

    private async Task ExplainTaskAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var state = manager.State;
        var task = Lookups.Task(state, http.RouteText("id"));
        var revision = state.Revision(task.ServiceId, task.Revision);
        var usage = await UsagePlacement.ReadAsync(
            manager, state.Service(task.ServiceId) is { } service ? [service.Spec] : [], http.RequestAborted);
        var next = state.IsUnscheduled(task) && revision is not null
            ? new Explainer(state, Now, usage).Explain(revision, task)
            : null;
        var verdict = Explainer.VerdictOf(state, task, Now, usage);
        var explanation = ExplainMapper.ToDto(state, task, verdict, next, FailingSlot.Of(state, task, Now));
        await Respond.JsonAsync(http, explanation, WireJson.Default.TaskExplanationDto);
    }

    private async Task ExplainNodeAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var state = manager.State;
        var node = Lookups.Node(state, http.RouteText("id"));
        var usage = await UsagePlacement.ReadAsync(
            manager, state.Services.Values.Select(service => service.Spec), http.RequestAborted);
        var explanation = ExplainMapper.ToDto(NodeExplanation.Of(state, node, Now, usage));
        explanation.Problems = ProblemsOf(manager, problem => problem.Node?.Id == node.Id);
        await Respond.JsonAsync(http, explanation, WireJson.Default.NodeExplanationDto);
    }

    private static IReadOnlyList<ProblemDto>? ProblemsOf(ManagerContext manager, Func<Problem, bool> filter) =>
        ProblemView.Of(manager, filter) is [_, ..] problems ? problems : null;

    private async Task PlanServiceAsync(HttpContext http)
    {
        var services = new ServiceOperations(context.RequireManager(http));
        var body = await RequestBody.ReadAsync(http, WireJson.Default.ServiceSpecDto);
        var dto = await services.PlaceAsync(body, http.Flag(AdmissionEndpoint.SkipFlag), http.RequestAborted);
        await Respond.JsonAsync(http, dto, WireJson.Default.PlacementPlanDto);
    }
}
