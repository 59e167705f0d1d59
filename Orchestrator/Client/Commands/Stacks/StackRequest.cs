using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>One API request of a stack deployment, such as the creation of a secret or a service update.</summary>
/// <param name="cli">scoped to the request's namespace</param>
/// <param name="send">sends the request alone, for a <see cref="StepwiseDeployment"/></param>
internal sealed class StackRequest(Invocation cli, string action, string name, Func<CancellationToken, Task> send)
{
    public Invocation Cli => cli;

    /// <summary>The verb and the kind of object, such as "create secret".</summary>
    public string Action => action;

    public string Name { get; } = name;

    public string Subject { get; init; } = name;

    public SourceLocation? Location { get; init; }

    /// <summary>Printed after the request has succeeded, as docker stack deploy prints it.</summary>
    public IReadOnlyList<string> OutputLines { get; init; } = [];

    public string? RegistryAuth { get; init; }

    public object? Body { get; init; }

    public IReadOnlyDictionary<string, string>? Query { get; init; }

    public string Phase { get; init; } = DeploymentPhases.Change;

    public IReadOnlyList<StackRequest> Prerequisites { get; set; } = [];

    public bool IsForced { get; init; }

    /// <summary>Selects the errors of this request that do not fail a batch; null if all do.</summary>
    public Func<CliException, bool>? Tolerates { get; init; }

    /// <summary>Adds advice to an error, or gives it the exit code that scripts expect.</summary>
    public Func<CliException, CliException> MapError { get; init; } = error => error;

    /// <summary>Set by the validation, and again by the submission.</summary>
    public DeploymentResultDto? Result { get; set; }

    /// <summary>Gives a permission error the exit code that <c>apply</c> has for an invalid object.</summary>
    public static CliException NeedsAdministrator(CliException error) => error.Code == ErrorCodes.Forbidden
        ? new(ExitCode.Failed, error.Message, null, "Ask an administrator to apply it.") { Code = error.Code }
        : error;

    public async Task SendAsync(CancellationToken ct)
    {
        try
        {
            await send(ct);
        }
        catch (CliException e) when (e.Status is not null || e.IsTransient)
        {
            var fix = $"{e.Fix}\nEarlier changes remain applied. Run the command again to continue the deployment.";
            throw new CliException(e.ExitCode, $"{Name}: {e.Message}", e.Where, fix.TrimStart())
            {
                Status = e.Status,
                Code = e.Code,
            };
        }
    }
}
