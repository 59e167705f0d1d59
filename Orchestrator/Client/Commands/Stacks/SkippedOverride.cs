using Orchestrator.Client.Commands.Services;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>An override file that Docker Compose would merge into the main file. Some projects keep settings for
/// development there, and others their ports, so the user must choose.</summary>
internal sealed record SkippedOverride(string Main, string Name)
{
    public string Warning(CliContext context) =>
        $"{Name}: warning: this file is not read, although Docker Compose would merge it. {Advice(context)}";

    /// <summary>The stack's last deployment counts as the choice, if it did not read the file.</summary>
    /// <exception cref="CliException">the stack is new, or would lose the settings of the file</exception>
    public async Task RequireChoiceAsync(Invocation cli, string stack, CancellationToken ct)
    {
        var source = await OptionalCall.TryAsync(
            () => cli.Api.GetStackSourceAsync(stack, showsValues: false, ct), e => e.Status == 404);
        var isDeployedWithout = source?.Files.All(file => Path.GetFileName(file) != Name)
            ?? (await cli.Api.ListServicesAsync(StackNames.FilterJson(stack), withStatus: false, ct)).Count > 0;
        if (!isDeployedWithout)
            throw CliException.Usage(
                $"Docker Compose would merge {Name} into {Main}, but it may be meant for development, so nothing was "
                + "sent", null, Advice(cli.Context));
    }

    private string Advice(CliContext context) => context.HasUploadedProject
        ? $"To merge it, select \"Merge {Name}\"; to leave it out, remove it from the files"
        : $"To merge it, add -c {Main} -c {Name}; to leave it out, add -c {Main}";
}
