namespace Orchestrator.Core.Images;

/// <summary>A registry does not answer, or refuses. The message is fit for a user and holds no credentials.</summary>
/// <param name="status">what the registry answered; 0 = nothing that can be understood</param>
public sealed class RegistryException(int status, string message, Exception? inner = null) : Exception(message, inner)
{
    public int Status { get; } = status;
}
