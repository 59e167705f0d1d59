using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Collects the messages about a stack's project paths, because a plan may be discarded unprinted.</summary>
internal sealed class PathMessages
{
    /// <summary>What each path has become, under a heading that paths of the same kind share.</summary>
    public List<(string Heading, string Path)> Notes { get; } = [];

    public List<string> Warnings { get; } = [];

    /// <summary>The errors of paths that are too large or unreadable for an upload, and have no volume yet.</summary>
    public List<(PathStorage Storage, ComposeProblem Error)> Rejections { get; } = [];

    public List<ComposeProblem> Errors { get; } = [];

    public void PrintOrThrow(TextWriter output)
    {
        Warnings.ForEach(warning => output.WriteLine($"Warning: {warning}"));
        ComposeProblem[] errors = [.. Rejections.Select(item => item.Error), .. Errors];
        if (errors.Length > 0)
            throw ComposeFiles.ErrorOf(errors);
        foreach (var paths in Notes.GroupBy(note => note.Heading, note => note.Path))
            output.WriteLine(string.Join("\n  ", paths.Prepend(paths.Key)));
    }
}
