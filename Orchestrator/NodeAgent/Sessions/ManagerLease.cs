using System.Globalization;
using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Sessions;

/// <summary>
/// When a manager that leads has answered last: it counts from the moment of the question, since the answer may have
/// been under way for long. The moment outlives the daemon, not the host: it needs a file, and no flush.
/// </summary>
/// <param name="path">of that file</param>
internal sealed partial class ManagerLease(string path, Func<HostUptime> clock, ILogger log)
{
    public const string FileName = "lease";

    /// <summary>Three of them may stay unanswered.</summary>
    private static readonly TimeSpan Pause = Exclusiveness.Lease / 4;

    private readonly Lock _lock = new();
    private readonly Queue<(ulong Number, HostUptime At)> _asked = new();
    private HostUptime? _answered = Load(path);
    private HostUptime? _lastQuestion;
    private bool _isNeeded;

    /// <summary>An exclusive task is here: managers are to be asked.</summary>
    /// <returns>whether that is new</returns>
    public bool Need(bool isNeeded)
    {
        lock (_lock)
        {
            var isNew = isNeeded && !_isNeeded;
            _isNeeded = isNeeded;
            return isNew;
        }
    }

    /// <summary>No leading manager has answered for so long that the tasks may be replaced soon.</summary>
    public bool IsOver
    {
        get
        {
            lock (_lock)
                return _answered is not { } answered || !(clock().Since(answered) < Exclusiveness.Lease);
        }
    }

    /// <summary>After this the next question is due; null: there is none.</summary>
    public TimeSpan? DueIn()
    {
        lock (_lock)
            return !_isNeeded ? null
                : _lastQuestion is { } last && clock().Since(last) is { } since && since < Pause ? Pause - since
                : TimeSpan.Zero;
    }

    /// <summary>Before the question with that number is sent.</summary>
    public void Asked(ulong number)
    {
        lock (_lock)
        {
            _lastQuestion = clock();
            _asked.Enqueue((number, _lastQuestion.Value));
        }
    }

    /// <summary>The questions up to that number are answered.</summary>
    /// <returns>whether one of them was</returns>
    public bool Answered(ulong number)
    {
        lock (_lock)
        {
            HostUptime? newest = null;
            while (_asked.TryPeek(out var question) && question.Number <= number)
                newest = _asked.Dequeue().At;
            if (newest is not { } at)
                return false;
            _answered = at;
            Save(at);
            return true;
        }
    }

    /// <summary>A question that was too early may have been left without an answer.</summary>
    public void AskAgain()
    {
        lock (_lock)
            _lastQuestion = null;
    }

    /// <summary>A new session: what the one before has asked is answered by nobody.</summary>
    public void Restart()
    {
        lock (_lock)
        {
            _asked.Clear();
            _lastQuestion = null;
        }
    }

    private static HostUptime? Load(string path)
    {
        try
        {
            return File.ReadAllText(path).Split(' ') is [var boot, var ticks]
                && long.TryParse(ticks, CultureInfo.InvariantCulture, out var time)
                ? new HostUptime(boot, new TimeSpan(time))
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private void Save(HostUptime at)
    {
        try
        {
            var next = path + ".next";
            File.WriteAllText(next, string.Create(CultureInfo.InvariantCulture, $"{at.Boot} {at.Time.Ticks}"));
            File.Move(next, path, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A daemon that starts again would stop its exclusive tasks too early, never too late.
            LogNotSaved(path, e.Message);
        }
    }

    [LoggerMessage(Level = LogLevel.Debug, Message = "cannot write {Path}: {Error}")]
    private partial void LogNotSaved(string path, string error);
}
