using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Convergence;

internal sealed record FailureReport(TaskFailureDto Failure, LastOutputDto Output)
{
    /// <summary>Limits the logs that are read at once.</summary>
    private const int MaxReports = 10;

    public static Task<FailureReport[]> ReadAsync(
        ApiClient api, IEnumerable<TaskFailureDto> failures, CancellationToken ct) =>
        Task.WhenAll(failures.Take(MaxReports).Select(
            async failure => new FailureReport(failure, await api.GetLastOutputAsync(failure.TaskId, ct))));

    public static void WriteOutput(TextWriter writer, LastOutputDto output)
    {
        if (output.Lines.Count > 0)
            writer.WriteLine(output.Container is { } name ? $"  Last output of container {name}:" : "  Last output:");
        // HintWriter adds global flags to suggested commands. It must not change a task's output.
        var verbatim = (writer as HintWriter)?.Target ?? writer;
        foreach (var line in output.Lines)
            verbatim.WriteLine($"  | {line}");
        if (output.Problem is { } problem)
            writer.WriteLine($"  Output is missing: {problem}");
    }

    public void WriteTo(TextWriter writer)
    {
        var where = Failure.Node is { } node ? $" on {node}" : "";
        writer.WriteLine($"Task {Failure.Name}{where}: {SanitizedText.Of(Failure.Err)}");
        WriteOutput(writer, Output);
    }
}
