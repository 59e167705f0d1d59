using System.Text;
using Microsoft.Extensions.Logging;

namespace Orchestrator.Tests.Unit.Builders;

internal sealed class KeptLog : ILogger
{
    private readonly StringBuilder _text = new();

    public string Text => _text.ToString();

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        _text.AppendLine(formatter(state, exception)).Append(exception);
}
