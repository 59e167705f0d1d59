using Orchestrator.Control.Jobs;
using Orchestrator.Core.Access;
using Orchestrator.Core.Primitives.Templates;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.TaskAccess;

/// <summary>The temporary job of one <c>exec --new</c> (like <c>docker compose run</c>). Disposal removes it,
/// unless its detached command has begun.</summary>
internal sealed class OneOffJob(ManagerContext manager, Service source, OneOffPlan plan) : IAsyncDisposable
{
    /// <summary>Limits the wait for placement. It also limits the wait for another writer of the job's data to end,
    /// such as the last task of a crashing service.</summary>
    private static readonly TimeSpan PlacementTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Includes the pull of the image.</summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(10);

    public string? Warning => plan.Warning;

    public ServiceSpec Source => source.Spec;

    /// <param name="target">see <see cref="TaskTargets.Find"/></param>
    /// <param name="detached">null for a job that waits for the command of a session</param>
    /// <exception cref="ApiException">there is no such service, or the caller may not copy it</exception>
    public static OneOffJob Plan(ManagerContext manager, string target, NodeId self, OneOffCommand? detached = null)
    {
        var state = manager.State;
        var (source, task) = TaskTargets.FindService(state, target);
        manager.Audit?.Name = source.Spec.Name;
        manager.Require(new Permission(Verb.Create, "service"), "the command runs in a temporary service");
        ServicePrivileges.RequireControl(manager, state, source);
        var name = OneOffNames.JobOf(source.Spec.Name, manager.Ids.Next());
        try
        {
            var plan = OneOffPlan.For(state, source, task, name, self);
            return new(manager, source, detached is null ? plan : plan.Detach(source.Spec, detached));
        }
        catch (TemplateException e)
        {
            throw ApiException.Conflict($"service {source.Spec.Name}: template: {e.Message}");
        }
    }

    /// <exception cref="ApiException">the job is rejected, or its task does not start</exception>
    public async Task<ServiceTask> StartAsync(CancellationToken ct)
    {
        manager.OneOffs.Open(plan.Spec.Name);
        await ServiceWrites.CreateAsync(manager, plan.Spec, source.RegistryAuth, ct, source);
        if (await WaitForTaskAsync(task => task?.NodeId is not null, PlacementTimeout, ct))
            await WaitForTaskAsync(task => !IsStarting(task), StartTimeout, ct);
        var task = TaskOf(manager.State);
        if (task is not { Status.State: TaskState.Running })
            throw NotStarted(task);
        // The job may need its data to itself, but the leader may have started another writer before it saw the job.
        if (!await manager.WaitUntilAsync(IsOnlyWriter, PlacementTimeout, ct))
            throw AnotherWriter();
        return task;
    }

    /// <summary>Returns once the command has begun. It may have ended by then.</summary>
    /// <inheritdoc cref="StartAsync"/>
    public async Task<DetachedCommandDto> StartDetachedAsync(CancellationToken ct)
    {
        var (id, _) = await ServiceWrites.CreateAsync(manager, plan.Spec, source.RegistryAuth, ct, source);
        if (await WaitForTaskAsync(task => task?.NodeId is not null, PlacementTimeout, ct)
            && await WaitForTaskAsync(
                task => !IsStarting(task) || task!.Status.State >= TaskState.Ready, StartTimeout, ct))
        {
            // The leader holds the prepared task back for as long as another one claims its data.
            if (!await WaitForTaskAsync(task => !IsStarting(task) || task!.MayStart, PlacementTimeout, ct))
                throw AnotherWriter();
            await WaitForTaskAsync(task => !IsStarting(task), StartTimeout, ct);
        }
        var task = TaskOf(manager.State);
        if (!HasRun(task))
            throw NotStarted(task);
        return new() { Id = id.Value, Name = plan.Spec.Name, Warning = plan.Warning };
    }

    public async ValueTask DisposeAsync()
    {
        if (!DetachedJobs.IsDetached(plan.Spec) || !HasRun(TaskOf(manager.State)))
            await manager.OneOffs.CloseAsync(manager, plan.Spec.Name);
    }

    /// <summary>A short command may end before its node has reported it as running.</summary>
    private static bool HasRun(ServiceTask? task) =>
        task is { RunningSince: not null } or { Status.State: TaskState.Complete }
            or { Status: { State: TaskState.Failed, Container.ExitCode: not null } };

    private static ApiException NotStarted(ServiceTask? task)
    {
        var reason = task?.Status is { Error.Length: 0 } status ? status.Message : task?.Status.Error;
        return ApiException.Conflict($"the new task did not start: {reason ?? "it was removed"}");
    }

    private static ApiException AnotherWriter() =>
        ApiException.Conflict("another task has started on the same data: repeat the command");

    private static bool IsStarting(ServiceTask? task) =>
        task is { Status.State: < TaskState.Running, Desired: <= TaskState.Complete };

    private ServiceTask? TaskOf(StateSnapshot state) =>
        state.In(source.Namespace).ServiceNamed(plan.Spec.Name) is { } job
            ? state.TasksOf(job.Id).Values.MinBy(item => item.Meta.CreatedAt)
            : null;

    private Task<bool> WaitForTaskAsync(Func<ServiceTask?, bool> condition, TimeSpan limit, CancellationToken ct) =>
        manager.WaitUntilAsync(state => condition(TaskOf(state)), limit, ct);

    private bool IsOnlyWriter(StateSnapshot state) => !plan.OtherWriters(state).Any();
}
