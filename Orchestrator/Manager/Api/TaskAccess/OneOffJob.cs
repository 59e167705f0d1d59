using Orchestrator.Control.Jobs;
using Orchestrator.Core.Access;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Templates;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.TaskAccess;

/// <summary>The temporary job of one <c>exec --new</c> (like <c>docker compose run</c>). Disposal removes it.</summary>
internal sealed class OneOffJob(ManagerContext manager, Service source, OneOffPlan plan) : IAsyncDisposable
{
    /// <summary>Limits the wait for placement. It also limits the wait for another writer of the job's data to end,
    /// such as the last task of a crashing service.</summary>
    private static readonly TimeSpan PlacementTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Includes the pull of the image.</summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(10);

    public string? Warning => plan.Warning;

    /// <summary>The command's output belongs to the log of the service; null if that is not archived.</summary>
    public ArchiveSource? ArchivedAs => !ArchivedOutput.IsKept(source.Spec.Labels, source.Spec.Template) ? null : new()
    {
        Group = ArchivedOutput.GroupOf(source.Namespace, source.Spec.Name, source.Spec.Labels),
        ServiceId = source.Key, Container = PodOptions.MainName.Of(source.Spec),
    };

    /// <param name="target">see <see cref="TaskTargets.Find"/></param>
    /// <exception cref="ApiException">there is no such service, or the caller may not copy it</exception>
    public static OneOffJob Plan(ManagerContext manager, string target, NodeId self)
    {
        var state = manager.State;
        var (source, task) = TaskTargets.FindService(state, target);
        manager.Audit?.Name = source.Spec.Name;
        manager.Require(new Permission(Verb.Create, "service"), "the command runs in a temporary service");
        ServicePrivileges.RequireControl(manager, state, source);
        var suffix = $"-exec-{manager.Ids.Next()[..6]}";
        var name = source.Spec.Name[..Math.Min(source.Spec.Name.Length, Limits.NameLength - suffix.Length)] + suffix;
        try
        {
            return new(manager, source, OneOffPlan.For(state, source, task, name, self, manager.Time.GetUtcNow()));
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
        var (id, _) = await ServiceWrites.CreateAsync(manager, plan.Spec, source.RegistryAuth, ct, source);
        if (await manager.WaitUntilAsync(state => TaskOf(state)?.NodeId is not null, PlacementTimeout, ct))
            await manager.WaitUntilAsync(state => !IsStarting(TaskOf(state)), StartTimeout, ct);
        var task = TaskOf(manager.State);
        if (task is not { Status.State: TaskState.Running })
        {
            var reason = task?.Status is { Error.Length: 0 } status ? status.Message : task?.Status.Error;
            throw ApiException.Conflict($"the new task did not start: {reason ?? "it was removed"}");
        }
        // The job may need its data to itself, but the leader may have started another writer before it saw the job.
        if (!await manager.WaitUntilAsync(IsOnlyWriter, PlacementTimeout, ct))
            throw ApiException.Conflict("another task has started on the same data: repeat the command");
        return task;

        ServiceTask? TaskOf(StateSnapshot state) => state.TasksOf(id).Values.MinBy(item => item.Meta.CreatedAt);
    }

    public async ValueTask DisposeAsync() => await manager.OneOffs.CloseAsync(manager, plan.Spec.Name);

    private static bool IsStarting(ServiceTask? task) =>
        task is { Status.State: < TaskState.Running, Desired: <= TaskState.Complete };

    private bool IsOnlyWriter(StateSnapshot state) => !plan.OtherWriters(state).Any();
}
