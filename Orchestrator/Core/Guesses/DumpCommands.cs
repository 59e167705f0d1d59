using System.Collections.Frozen;
using Orchestrator.Core.Model;

namespace Orchestrator.Core.Guesses;

/// <summary>Recognizes a container that only takes dumps of a database that runs elsewhere. Pure.</summary>
internal static class DumpCommands
{
    private static readonly FrozenSet<string> Dumpers =
        ["pg_dump", "pg_dumpall", "mysqldump", "mariadb-dump", "mongodump"];

    /// <summary>Shell words that a command follows.</summary>
    private static readonly FrozenSet<string> Prefixes =
        ["while", "until", "do", "if", "then", "elif", "else", "!", "{", "exec"];

    /// <summary>Built-ins and utilities of dump loops. Any other program may start a server.</summary>
    private static readonly FrozenSet<string> Utilities =
    [
        "for", "done", "fi", "}", ":", "true", "[", "[[", "test", "set", "export", "trap", "wait", "exit", "cd", "echo",
        "printf", "date", "sleep", "cat", "head", "tail", "sort", "ls", "find", "mkdir", "touch", "chmod", "cp", "mv",
        "rm", "gzip", "xz", "zstd", "pg_isready",
    ];

    public static bool OnlyDumps(ContainerSpec container)
    {
        var programs = ProgramsOf([.. container.Command, .. container.Args]).ToList();
        return programs.Exists(Dumpers.Contains)
            && programs.TrueForAll(program => Dumpers.Contains(program) || Utilities.Contains(program))
            && DataDirectory.Of(container, DatabaseImages.KindOf(container.Image)) is null;
    }

    private static IEnumerable<string> ProgramsOf(string[] words) => words switch
    {
        [] => [],
        [var shell, ['-', .., 'c'], var script, ..] when Path.GetFileName(shell) is "sh" or "ash" or "bash" or "dash" =>
            ProgramsOfScript(script),
        [var program, ..] => [Path.GetFileName(program)],
    };

    /// <summary>Ignores quoting, so a separator within a string can only add an unknown program.</summary>
    private static IEnumerable<string> ProgramsOfScript(string script) => script
        .Replace("\\\n", " ", StringComparison.Ordinal).Replace(">&", ">", StringComparison.Ordinal)
        .Split(';', '&', '|', '\n', '(', '`')
        .Select(command => command.Split([' ', '\t', ')'], StringSplitOptions.RemoveEmptyEntries)
            .FirstOrDefault(word => !Prefixes.Contains(word) && !word.Contains('=')))
        .Select(Path.GetFileName).OfType<string>();
}
