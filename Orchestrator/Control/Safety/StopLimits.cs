namespace Orchestrator.Control.Safety;

/// <summary>Checks a stop against the limits on unavailable replicas (slots). These are the service's disruption
/// budgets, which several services may share, and its <c>--max-unavailable</c>, or else default limits. Pure.</summary>
internal sealed class StopLimits(StateSnapshot state, TaskAvailability availability)
{
    private ILookup<(string Namespace, string Budget), Service> ByBudget => field ??= state.Services.Values
        .SelectMany(service => DisruptionBudget.Of(service.Spec), (service, budget) => (service, budget.Name))
        .ToLookup(item => (item.service.Namespace, item.Name), item => item.service);

    public static int ParallelismOf(Service service) =>
        (int)Math.Min((service.Spec.Update ?? new()).Parallelism, int.MaxValue);

    /// <returns>why the tasks may not stop together now; null if all limits allow it</returns>
    public string? FirstViolation(ServiceTask[] tasks, StopRule rule)
    {
        var ids = tasks.Select(task => task.Id).ToHashSet();
        return LimitsOf(tasks, rule).Select(limit => ViolationOf(limit, tasks, ids))
            .FirstOrDefault(text => text is not null);
    }

    /// <summary>The services whose replicas count against a limit of these tasks.</summary>
    public IEnumerable<ServiceId> ServicesLimitedWith(ServiceTask[] tasks, StopRule rule) =>
        LimitsOf(tasks, rule).SelectMany(limit => limit.Services);

    private static string Replicas(int count) => count == 1 ? "1 replica" : $"{count} replicas";

    private string? ViolationOf(Limit limit, ServiceTask[] tasks, HashSet<TaskId> ids)
    {
        var stopping = availability.SlotsLeftUnready(tasks.Where(task => limit.Services.Contains(task.ServiceId)), ids);
        var alreadyDown = limit.Services.Sum(service => availability.ReplicasOf(service).Unavailable);
        // A slot whose task is still starting is in both numbers, and must not count twice.
        var inBoth = stopping.Count(task => !availability.ReplicasOf(task.ServiceId).IsReady(task.SlotKey));
        var othersDown = alreadyDown - inBoth;
        if (stopping.Length == 0 || othersDown + stopping.Length <= limit.MaxTotalUnavailable)
            return null;
        if (othersDown == 0)
            return limit.AllowsOneStop ? null : $"{limit.Text}, but {Replicas(stopping.Length)} would have to stop";
        return $"{limit.Text}, and {Replicas(othersDown)} {(othersDown == 1 ? "is" : "are")} not ready";
    }

    private IEnumerable<Limit> LimitsOf(ServiceTask[] tasks, StopRule rule) =>
        tasks.DistinctBy(task => task.ServiceId).SelectMany(task => DisruptionCheck.HasBudget(state, task)
            ? BudgetsOf(state.Service(task.ServiceId)!, rule)
            : DefaultLimitsOf(state.Service(task.ServiceId)!, rule));

    private IEnumerable<Limit> BudgetsOf(Service service, StopRule rule)
    {
        var allowsOneStop = rule.Budget == BudgetRule.AtLeastOne; // even under a budget of 0, to allow progress
        foreach (var budget in DisruptionBudget.Of(service.Spec))
        {
            ServiceId[] covered = [.. ByBudget[(service.Namespace, budget.Name)].Select(item => item.Id).Distinct()];
            var allowed = budget.MaxUnavailableOf(covered.Sum(id => availability.ReplicasOf(id).Expected));
            yield return new(
                covered, allowed, allowsOneStop, $"disruption budget {budget.Name} allows {allowed} unavailable");
        }
        if (ServiceGroups.DeclaredBy(service.Spec) is { } group)
        {
            ServiceId[] members = [service.Id, .. ServiceGroups.OthersOf(state, service).Select(other => other.Id)];
            yield return new(members, 1, AllowsOneStop: true, $"group {group} stops one replica at a time");
        }
        if (ServiceOptions.MaxUnavailable.Of(service.Spec) is { } max)
            yield return new(
                [service.Id], max, allowsOneStop, $"service {service.Spec.Name} has --max-unavailable {max}");
    }

    /// <summary>The limits for a service without a disruption budget. A backup or move stops one replica at a time.
    /// While a backup, restore or move keeps a replica down, the update parallelism limits the other stops.</summary>
    private Limit[] DefaultLimitsOf(Service service, StopRule rule)
    {
        var name = service.Spec.Name;
        if (rule.IsBackupOrMove)
            return [new([service.Id], 1, true, $"service {name} stops one replica at a time (see --max-unavailable)")];
        var parallelism = ParallelismOf(service);
        if (rule.StopConcurrency == StopConcurrency.None || parallelism == 0 || state.Volumes.IsEmpty
            || !availability.ReplicasOf(service.Id).IsInterruptedByVolumeOperation)
            return [];
        return [new([service.Id], parallelism, true, $"a backup, restore or move has interrupted service {name}")];
    }

    /// <param name="AllowsOneStop">tasks that must stop together may exceed the limit if all others are ready</param>
    private sealed record Limit(ServiceId[] Services, int MaxTotalUnavailable, bool AllowsOneStop, string Text);
}
