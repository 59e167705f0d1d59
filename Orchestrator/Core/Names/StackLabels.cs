namespace Orchestrator.Core.Names;

/// <summary>Docker's stack labels. A stack consists of the objects that carry them.</summary>
public static class StackLabels
{
    /// <summary>The stack's name, on services, networks, secrets, configs, containers and volumes.</summary>
    public const string Namespace = "com.docker.stack.namespace";

    /// <summary>The stack of everything that <c>swarmnet apply</c> creates. It has no history.</summary>
    public const string Applied = "applied";

    /// <summary>On the network that a namespace's manifests share, if a deployment has created it.</summary>
    public const string SharedNetwork = "com.swarmnet.common";

    /// <summary>On a service: its image as written in the stack file.</summary>
    public const string Image = "com.docker.stack.image";

    /// <summary>On a volume that stands for an anonymous one, or for an image's <c>VOLUME</c>: its path.</summary>
    public const string AnonymousVolume = "swarmnet.anonymous";

    /// <summary>On a mount that the managers have added: it applies only if the image declares its target.
    /// With another value than <see cref="Exactly"/>, a parent of the target suffices.</summary>
    public const string IfDeclared = "swarmnet.if-declared";

    public const string Exactly = "exactly";
}
