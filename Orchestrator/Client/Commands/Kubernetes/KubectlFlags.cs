using System.CommandLine;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>The flags that <c>apply</c> and <c>delete</c> share.</summary>
internal static class KubectlFlags
{
    public const string Files = "--filename";
    public const string Recursive = "--recursive";

    private const string DryRun = "--dry-run";

    public static IEnumerable<Option> Create()
    {
        var dryRun = Flag.Text(
            DryRun, "Check and print the changes without making them; may be written --dry-run=client or =server", "");
        dryRun.Arity = ArgumentArity.ZeroOrOne;
        return
        [
            Flag.List(Files, "Kubernetes manifest, folder of manifests, or - for standard input", "file", "-f"),
            Flag.Switch(Recursive, "Also read the subfolders of a folder", "-R"),
            dryRun,
        ];
    }

    /// <returns>the suffix that kubectl appends to each line of a dry run; null if this is not a dry run</returns>
    public static string? DryRunSuffix(Invocation cli) =>
        cli.Choice(DryRun, "client", "server", "none", "true", "false") switch
        {
            null or "none" or "false" => null,
            "server" => " (server dry run)",
            _ => " (dry run)",
        };
}
