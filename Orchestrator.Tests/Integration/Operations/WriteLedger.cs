namespace Orchestrator.Tests.Integration.Operations;

/// <param name="Writes">that the snapshot must contain</param>
/// <param name="LastSent">no later write can be in the snapshot</param>
internal sealed record SavedWrites(string Snapshot, ImmutableHashSet<int> Writes, int LastSent);

/// <summary>Numbers the writes to one store, and tracks which of them the store must have.</summary>
internal sealed class WriteLedger
{
    private readonly Lock _lock = new();
    private int _sent;

    /// <summary>Writes up to this one may have gone to a copy that a restore has replaced.</summary>
    private int _uncertainUpTo;

    public ImmutableHashSet<int> Acknowledged { get; private set; } = [];

    /// <summary>The acknowledged writes that no restore may have discarded.</summary>
    public ImmutableHashSet<int> Required { get; private set; } = [];

    /// <summary>The writes that the last restore must have discarded.</summary>
    public ImmutableHashSet<int> Discarded { get; private set; } = [];

    /// <summary>Writes once a second until cancelled. A write that throws has an unknown outcome.</summary>
    public async Task WriteAsync(Func<int, Task> write, CancellationToken ct)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        while (!ct.IsCancellationRequested && await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            var number = Interlocked.Increment(ref _sent);
            try
            {
                await write(number);
            }
            catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException or IOException)
            {
                LastError = failure.Message;
                continue;
            }
            lock (_lock)
            {
                Acknowledged = Acknowledged.Add(number);
                if (number > _uncertainUpTo)
                    Required = Required.Add(number);
            }
        }
    }

    private string LastError { get; set; } = "";

    public Task WaitForWriteAsync(string store)
    {
        var before = _sent;
        return Site.PollAsync(
            $"a write to {store}", () => Task.FromResult(LastError), _ => Acknowledged.Any(number => number > before));
    }

    /// <summary>A backup that overlaps with a restore may have saved either copy.</summary>
    public SavedWrites EndBackup(string snapshot, ImmutableHashSet<int> requiredAtStart) =>
        new(snapshot, requiredAtStart.Intersect(Required), _sent);

    public void BeginRestore(SavedWrites backup)
    {
        lock (_lock)
        {
            _uncertainUpTo = int.MaxValue;
            Required = Required.Intersect(backup.Writes);
            Discarded = [];
        }
    }

    public void EndRestore(SavedWrites backup, ImmutableHashSet<int> acknowledgedAtStart)
    {
        lock (_lock)
        {
            _uncertainUpTo = _sent;
            Required = backup.Writes;
            Discarded = [.. acknowledgedAtStart.Where(number => number > backup.LastSent)];
        }
    }

    /// <summary>Stops checking writes whose loss or survival has been reported.</summary>
    public void Forget(ImmutableHashSet<int> writes)
    {
        lock (_lock)
            (Required, Discarded) = (Required.Except(writes), Discarded.Except(writes));
    }

    public static void RequireNone(IEnumerable<int> writes, string description)
    {
        var numbers = string.Join(' ', writes.Order());
        if (numbers.Length > 0)
            throw new AssertionException($"{description}: {numbers}");
    }
}
