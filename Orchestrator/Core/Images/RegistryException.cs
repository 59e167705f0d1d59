namespace Orchestrator.Core.Images;

/// <summary>A registry request failed. The message is user-facing and contains no credentials.</summary>
/// <param name="status">the HTTP status; 0 if there was no valid response</param>
public sealed class RegistryException(int status, string message, Exception? inner = null) : Exception(message, inner)
{
    public int Status { get; } = status;
}
