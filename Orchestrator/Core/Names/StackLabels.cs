namespace Orchestrator.Core.Names;

/// <summary>Labels of Docker's tools: a stack is nothing but the things that have them.</summary>
public static class StackLabels
{
    /// <summary>The name of the stack; services, networks, secrets and configs have it, and containers and volumes.
    /// </summary>
    public const string Namespace = "com.docker.stack.namespace";

    /// <summary>The stack of everything that <c>swarmnet apply</c> creates. It has no history.</summary>
    public const string Applied = "applied";

    /// <summary>Of a service: its image as the file has it.</summary>
    public const string Image = "com.docker.stack.image";
}
