using DotNext.Net.Cluster;
using Microsoft.Extensions.Logging;

namespace Orchestrator.Raft.Library;

/// <summary>Passes on the library's log. An exception that the library swallows becomes an error. Its other messages
/// are for debugging, because it warns in every round about a peer that is down or slow.</summary>
internal sealed class LibraryLogger(ILogger inner) : ILogger
{
    /// <summary>The library repeats a failed round with each heartbeat, so a repeated failure is no error.</summary>
    private string? _lastFailure;

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => inner.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning || inner.IsEnabled(Lowered(logLevel));

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        var failure = exception is MemberUnavailableException or OperationCanceledException ? null : exception;
        var level = failure is not null && Interlocked.Exchange(ref _lastFailure, failure.Message) != failure.Message
            ? LogLevel.Error
            : Lowered(logLevel);
        if (inner.IsEnabled(level))
            inner.Log(level, eventId, state, failure, formatter);
    }

    private static LogLevel Lowered(LogLevel level) => level >= LogLevel.Information ? LogLevel.Debug : LogLevel.Trace;
}
