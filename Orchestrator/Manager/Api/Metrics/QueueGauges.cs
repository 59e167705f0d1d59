using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using Orchestrator.Control.Queues;
using static Orchestrator.Core.Primitives.Instruments;

namespace Orchestrator.Manager.Api.Metrics;

/// <summary>Metrics of the fair-share scheduling queues, one per namespace. There are none on a worker, or while no
/// namespace has queue settings.</summary>
internal static class QueueGauges
{
    public static void AddTo(Meter meter, ApiContext context)
    {
        // The gauges of one scrape share a report, which is released together with its state.
        var reports = new ConditionalWeakTable<StateSnapshot, QueueReport[]>();
        Add("swarmnet_queue_dominant_share", "Largest fraction of any cluster resource that the queue's tasks reserve",
            queue => queue.DominantShare);
        Add("swarmnet_queue_fair_share", "The queue's fraction of the weights of all active queues",
            queue => queue.FairShare);
        Add("swarmnet_queue_waiting_tasks", "Tasks of the queue that wait for a node", queue => queue.WaitingTasks);
        Add("swarmnet_queue_oldest_wait_seconds", "Age of the queue's oldest waiting task; 0 if there is none",
            queue => Math.Max(0, (context.Time.GetUtcNow() - queue.WaitingSince)?.TotalSeconds ?? 0));

        void Add(string name, string help, Func<QueueReport, double> read) => meter.CreateObservableGauge(
            name,
            () => Queues().Select(queue => new Measurement<double>(read(queue), Label("queue", queue.Name))),
            null, help);

        QueueReport[] Queues() => context.Manager?.Store.Current is { } state && QueueShares.AreEnabled(state)
            ? reports.GetValue(state, static current => [.. QueueReport.Of(current)])
            : [];
    }
}
