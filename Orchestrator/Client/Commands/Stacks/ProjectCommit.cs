namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Finds the Git commit that a stack is deployed from, for its history.</summary>
internal static class ProjectCommit
{
    private static readonly string[] Head = ["log", "-1", "--encoding=UTF-8", "--format=%H %s", "HEAD", "--"];

    // The files of a submodule are not compared, because its configuration could name programs.
    private static readonly string[] Changes =
        ["status", "--porcelain", "--untracked-files=normal", "--ignore-submodules=dirty", "--", "."];

    /// <param name="folder">only changes in this folder count as uncommitted; null reads nothing</param>
    /// <returns>null unless Git reports both the commit and the changes</returns>
    public static async Task<GitCommitDto?> ReadAsync(CliContext context, string? folder, CancellationToken ct)
    {
        if (folder is null)
            return null;
        await Task.Yield(); // the caller continues while the processes start
        var outputs = await Task.WhenAll(context.RunGit(folder, Head, ct), context.RunGit(folder, Changes, ct));
        if (outputs is not [{ } head, { } changes] || head.TrimEnd('\n').Split(' ', 2) is not [var id, var subject]
            || id.Length is not (40 or 64))
            return null;
        return new()
        {
            Id = id, Subject = string.Concat(subject.EnumerateRunes().Take(GitCommitDto.MaxSubject)),
            Dirty = changes.Length > 0,
        };
    }
}
