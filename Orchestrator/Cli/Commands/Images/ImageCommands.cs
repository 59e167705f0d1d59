namespace Orchestrator.Cli.Commands.Images;

internal static class ImageCommands
{
    public static CommandEntry[] Entries => [];
}
