namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Prints what the managers have decided about the one-shots of a release.</summary>
internal static class OneShotLines
{
    /// <param name="isPreview">nothing has been stored</param>
    public static void Write(
        Invocation cli, TextWriter output, IEnumerable<OneShotVerdictDto>? verdicts, bool isPreview = false)
    {
        foreach (var verdict in verdicts ?? [])
        {
            var action = verdict.Action switch
            {
                OneShotVerdictDto.Run => isPreview ? "would run" : "runs",
                OneShotVerdictDto.Continue => isPreview ? "would continue" : "continues",
                _ => isPreview ? "would be skipped" : "is skipped",
            };
            var line = SanitizedText.Of($"One-shot {verdict.Service} {action}: {verdict.Reason}");
            output.WriteLine(cli.Hints.Apply(line));
        }
    }
}
