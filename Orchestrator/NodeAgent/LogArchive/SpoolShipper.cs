using Microsoft.Extensions.Logging;

namespace Orchestrator.NodeAgent.LogArchive;

/// <summary>Runs a <see cref="SpoolDelivery"/> for each manager, so that a slow one holds up no other.</summary>
/// <param name="managers">their <c>ip:port</c></param>
internal sealed partial class SpoolShipper(
    ArchiveSpool spool, Func<ImmutableArray<string>> managers,
    Func<string, ArchiveBatch, CancellationToken, Task<ArchiveReceipt>> send, TimeProvider clock, ILogger log)
{
    /// <summary>How often the managers flush.</summary>
    private static readonly TimeSpan ReceiptInterval = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(50);
    private static readonly Backoff Retries = new(TimeSpan.FromMilliseconds(250), TimeSpan.FromSeconds(4));

    /// <summary>A manager that restarts causes fewer failures, which are not worth a warning.</summary>
    private const int FailuresUntilWarning = 8;

    private readonly Signal _changed = new(clock);
    private volatile Link[] _links = [];

    /// <summary>Call it after a batch was added, and after the managers have changed.</summary>
    public void Wake() => _changed.Set();

    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            while (true)
            {
                await UpdateLinksAsync(ct);
                foreach (var link in _links)
                    link.Added.Set();
                await _changed.WaitAsync(ct);
            }
        }
        finally
        {
            foreach (var link in _links)
                await link.Stop.CancelAndDisposeAsync(link.Loop);
            _links = [];
        }
    }

    /// <summary>Completes when two managers, or the only one, have received every batch so far.</summary>
    public async Task WaitUntilSentAsync(CancellationToken ct)
    {
        var newest = spool.Newest;
        while (_links is var links && links.Count(link => link.Delivery.Sent >= newest) < Math.Min(2, links.Length))
            await Task.Delay(CheckInterval, clock, ct);
    }

    private async Task UpdateLinksAsync(CancellationToken ct)
    {
        var desired = managers();
        foreach (var former in _links.Where(link => !desired.Contains(link.Manager)))
        {
            _links = [.. _links.Where(link => link != former)];
            await former.Stop.CancelAndDisposeAsync(former.Loop);
        }
        foreach (var manager in desired.Except(_links.Select(link => link.Manager)))
        {
            var link = new Link(
                manager, new(spool, (batch, token) => send(manager, batch, token)), new(clock),
                CancellationTokenSource.CreateLinkedTokenSource(ct));
            _links = [.. _links, link];
            link.Loop = DeliverAsync(link, link.Stop.Token);
        }
    }

    private async Task DeliverAsync(Link link, CancellationToken ct)
    {
        await Task.Yield();
        var (delivery, failures) = (link.Delivery, 0);
        while (!ct.IsCancellationRequested)
        {
            try
            {
                if (failures > 0)
                    await Task.Delay(Retries.Delay(failures, random: 0), clock, ct);
                else if (delivery.Durable >= spool.Newest)
                    await link.Added.WaitAsync(ct);
                else if (delivery.Sent >= spool.Newest)
                    await link.Added.WaitAsync(ReceiptInterval, ct);
                if (delivery.Durable < spool.Newest)
                    await delivery.StepAsync(ct);
                spool.Release(_links.Select(other => other.Delivery.Durable));
                failures = 0;
            }
            catch (Exception e) // the archive must never stop the daemon
            {
                if (!ct.IsCancellationRequested && ++failures == FailuresUntilWarning)
                    LogFailing(log, link.Manager, e.Message);
            }
        }
    }

    [LoggerMessage(LogLevel.Warning, "cannot send logs to the archive of the manager at {Manager}, retrying: {Error}")]
    private static partial void LogFailing(ILogger logger, string manager, string error);

    private sealed class Link(string manager, SpoolDelivery delivery, Signal added, CancellationTokenSource stop)
    {
        public string Manager => manager;

        public SpoolDelivery Delivery => delivery;

        public Signal Added => added;

        public CancellationTokenSource Stop => stop;

        public Task Loop { get; set; } = Task.CompletedTask;
    }
}
