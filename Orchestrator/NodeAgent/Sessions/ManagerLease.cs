using System.Globalization;
using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Sessions;

/// <summary>
/// The node's lease from the leader. Exclusive tasks, which must not run twice even in a partition, run only while it
/// is valid. It starts when the renewal is sent, because the response may be delayed. It must survive a daemon restart
/// but not a reboot, so its file needs no fsync.
/// </summary>
internal sealed partial class ManagerLease(string path, Func<HostUptime> clock, ILogger log)
{
    public const string FileName = "lease";

    /// <summary>Three renewals may fail before the lease expires.</summary>
    private static readonly TimeSpan Interval = ExclusiveServices.Lease / 4;

    private readonly Lock _lock = new();
    private readonly Queue<(ulong Number, HostUptime At)> _pending = new();
    private HostUptime? _renewedAt = Load(path);
    private HostUptime? _lastRequest;
    private bool _isNeeded;

    /// <summary>Renewals are needed while the node has an exclusive task. Returns true when that need begins.</summary>
    public bool SetNeeded(bool isNeeded)
    {
        lock (_lock)
        {
            var isNew = isNeeded && !_isNeeded;
            _isNeeded = isNeeded;
            return isNew;
        }
    }

    /// <summary>The lease has expired, so the managers may soon replace the exclusive tasks.</summary>
    public bool IsExpired
    {
        get
        {
            lock (_lock)
                return _renewedAt is not { } renewedAt || !(clock().Since(renewedAt) < ExclusiveServices.Lease);
        }
    }

    /// <summary>The time until the next renewal; null if none is needed.</summary>
    public TimeSpan? DueIn()
    {
        lock (_lock)
        {
            if (!_isNeeded)
                return null;
            var elapsed = _lastRequest is { } last ? clock().Since(last) : null;
            return elapsed < Interval ? Interval - elapsed : TimeSpan.Zero;
        }
    }

    /// <summary>Call before sending the renewal with this number.</summary>
    public void OnRenewalSent(ulong number)
    {
        lock (_lock)
        {
            _lastRequest = clock();
            _pending.Enqueue((number, _lastRequest.Value));
        }
    }

    /// <returns>whether a renewal up to this number was pending</returns>
    public bool Acknowledge(ulong number)
    {
        lock (_lock)
        {
            HostUptime? newest = null;
            while (_pending.TryPeek(out var request) && request.Number <= number)
                newest = _pending.Dequeue().At;
            if (newest is not { } at)
                return false;
            _renewedAt = at;
            Save(at);
            return true;
        }
    }

    /// <summary>Makes a renewal due now, because one sent before the node was ready may get no response.</summary>
    public void RenewNow()
    {
        lock (_lock)
            _lastRequest = null;
    }

    /// <summary>Discards the previous session's pending renewals, which will get no response.</summary>
    public void Restart()
    {
        lock (_lock)
        {
            _pending.Clear();
            _lastRequest = null;
        }
    }

    private static HostUptime? Load(string path)
    {
        var text = FileErrors.OrElse(() => File.ReadAllText(path), "");
        return text.Split(' ') is [var boot, var ticks]
            && long.TryParse(ticks, CultureInfo.InvariantCulture, out var time)
            ? new HostUptime(boot, new TimeSpan(time))
            : null;
    }

    /// <summary>A failure is safe: a restarted daemon would stop exclusive tasks too early, never too late.</summary>
    private void Save(HostUptime at) => FileErrors.Try(
        () => DurableFile.ReplaceUnflushed(path, FormattableString.Invariant($"{at.Boot} {at.Time.Ticks}")),
        e => LogNotSaved(path, e.Message));

    [LoggerMessage(Level = LogLevel.Debug, Message = "cannot write {Path}: {Error}")]
    private partial void LogNotSaved(string path, string error);
}
