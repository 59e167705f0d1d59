using System.Text;
using Orchestrator.Control.Services;

namespace Orchestrator.Manager.Api.Logs;

/// <summary>Reads the lines that the CLI and the web UI quote for a failing task.</summary>
internal static class LastOutput
{
    /// <summary>Enough for an error message that is followed by a short stack trace.</summary>
    private const int MaxLines = 20;

    private const int MaxLineLength = 1000;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    public static async Task<LastOutputDto> ReadAsync(ManagerContext manager, ServiceTask task, CancellationToken ct)
    {
        var output = new LastOutputDto { Container = FailureCauses.ContainerOf(task) };
        if (task.Status.State is < TaskState.Starting or TaskState.Rejected)
            return output;
        // Twice as many, because blank lines are dropped.
        var options = new LogOptions { Tail = 2 * MaxLines, Container = output.Container ?? "" };
        using var deadline = new Deadline(Timeout, manager.Time, ct);
        try
        {
            await foreach (var line in manager.Logs.ReadAsync([task], options, deadline.Token))
                if (line.Stream == LogStream.System)
                    output.Problem = LinesOf(line).FirstOrDefault();
                else
                    output.Lines = [.. output.Lines.Concat(LinesOf(line)).TakeLast(MaxLines)];
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            output.Problem = "the task's node did not send the log in time";
        }
        return output;
    }

    /// <summary>The output of a terminal arrives in chunks of several lines.</summary>
    private static IEnumerable<string> LinesOf(LogLine line) => Encoding.UTF8.GetString(line.Text.Span)
        .Split('\n', '\r').Select(text => SanitizedText.Of(text).TrimEnd()).Where(text => text.Length > 0)
        .Select(text => text.Length > MaxLineLength ? $"{text[..MaxLineLength]}…" : text);
}
