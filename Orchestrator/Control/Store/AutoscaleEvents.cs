using System.Globalization;

namespace Orchestrator.Control.Store;

/// <summary>The autoscaler's decisions, as events of their service. Every version must derive the same ones.</summary>
internal static class AutoscaleEvents
{
    public static ImmutableArray<string> Actions { get; } = ["scale", "scale-status"];

    /// <summary>Lists no actions, because the event rule for services includes them.</summary>
    public static EventRule Rule { get; } = new([], Emit);

    private static void Emit(EventBatch batch, Change change)
    {
        if (change.Value is not AutoscaleRecord { Decisions: [.., var decision] } record)
            return;
        var attributes = StringMap.Empty.Add("name", batch.After.Service(record.ServiceId)?.Spec.Name ?? "")
            .Add("message", decision.Message).WithNamespace(record.Namespace);
        var isChange = decision.From != decision.To;
        if (isChange)
            attributes = attributes.Add("replicas.old", decision.From.ToString(CultureInfo.InvariantCulture))
                .Add("replicas.new", decision.To.ToString(CultureInfo.InvariantCulture));
        batch.Add(Table.Services, Actions[isChange ? 0 : 1], record.Key, attributes);
    }
}
