namespace Orchestrator.Cli.Commands.Tasks;

internal static class TaskAccessCommands
{
    public static CommandEntry[] Entries => [];
}
