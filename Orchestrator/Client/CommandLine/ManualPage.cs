using System.CommandLine;
using System.Text;

namespace Orchestrator.Client.CommandLine;

internal static class ManualPage
{
    /// <param name="hostCommands">the commands that the executable adds, such as <c>daemon</c></param>
    public static void Write(TextWriter output, string version, CommandEntry root, IEnumerable<Command> hostCommands)
    {
        output.WriteLine($".TH SWARMNET 1 \"\" \"swarmnet {version}\" \"User Commands\"");
        output.WriteLine(".SH NAME");
        output.WriteLine($"swarmnet \\- {Escape(root.Summary.TrimEnd('.'))}");
        output.WriteLine(".SH SYNOPSIS");
        output.WriteLine(".B swarmnet");
        output.WriteLine("[\\fB\\-H\\fR \\fIADDRESS\\fR] \\fICOMMAND\\fR [\\fIOPTION\\fR...] [\\fIARGUMENT\\fR...]");
        WriteRows(output, "OPTIONS", HelpWriter.Globals);
        output.WriteLine(".SH COMMANDS");
        foreach (var host in hostCommands.Where(host => !host.Hidden))
            WriteCommand(output, host, host.Name);
        WriteEntries(output, root, []);
        WriteRows(output, "EXIT STATUS", HelpWriter.ExitCodes);
    }

    /// <param name="written">the commands already written, so that a command with two names appears once</param>
    private static void WriteEntries(TextWriter output, CommandEntry group, HashSet<Func<CliCommand>> written)
    {
        foreach (var entry in group.Children.Where(entry => !entry.Hidden))
            if (entry.Build is null)
                WriteEntries(output, entry, written);
            else if (written.Add(entry.Build))
            {
                var command = entry.Build();
                WriteCommand(output, command, command.Path);
            }
    }

    private static void WriteCommand(TextWriter output, Command command, string path)
    {
        var cliCommand = command as CliCommand;
        var options = command.Options.Count > 0 ? " [OPTION...]" : "";
        output.WriteLine($".SS {Escape($"swarmnet {path}{options} {cliCommand?.Usage.Text}".TrimEnd())}");
        output.WriteLine(Escape(command.Description ?? ""));
        if (cliCommand?.Examples is { Count: > 0 } examples)
        {
            output.WriteLine(".PP\n.EX");
            foreach (var example in examples)
                output.WriteLine(Escape(example));
            output.WriteLine(".EE");
        }
        foreach (var sub in command.Subcommands.Where(sub => !sub.Hidden))
            WriteRow(output, sub.Name, sub.Description ?? "");
        foreach (var section in HelpWriter.SectionsOf(command))
        {
            if (section.Key != FlagSection.None)
                output.WriteLine($".PP\n{Escape(section.Key.Title())}:");
            foreach (var (name, text) in section.Select(HelpWriter.Describe))
                WriteRow(output, name.Trim(), text);
        }
    }

    private static void WriteRows(TextWriter output, string title, IEnumerable<KeyValuePair<string, string>> rows)
    {
        output.WriteLine($".SH \"{title}\"");
        foreach (var (name, text) in rows)
            WriteRow(output, name, text);
    }

    private static void WriteRow(TextWriter output, string name, string text) =>
        output.WriteLine($".TP\n\\fB{Escape(name)}\\fR\n{Escape(text.Replace('\n', ' '))}");

    /// <summary>Escapes roff syntax, and the characters whose typographic form would break a copied command.</summary>
    private static string Escape(string text)
    {
        var escaped = new StringBuilder(text).Replace("\\", "\\e").Replace("-", "\\-").Replace("'", "\\(aq")
            .Replace("`", "\\(ga").Replace("^", "\\(ha").Replace("~", "\\(ti").ToString();
        return escaped.StartsWith('.') ? $"\\&{escaped}" : escaped;
    }
}
