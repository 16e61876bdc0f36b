package xcron.spring;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.springframework.aop.SpringProxy;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.annotation.AnnotatedBeanDefinition;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.type.MethodMetadata;
import org.springframework.util.ClassUtils;

/** Finds the methods with {@link XCronJob}. It goes by the types of beans, so lazy beans without jobs stay lazy. */
final class JobSearch {
    /** The bean behind a scoped proxy, such as that of a refresh scope, has this before the name of the proxy. */
    private static final String SCOPED_TARGET = "scopedTarget.";

    private JobSearch() {
    }

    /** Returns the jobs of these beans by name. */
    static Map<String, Job> find(ListableBeanFactory beans, String[] beanNames, Settings settings) {
        Map<String, Job> jobs = new TreeMap<>();
        for (String beanName : beanNames) {
            Class<?> type = beanName.startsWith(SCOPED_TARGET) ? null : classOf(beans, beanName);
            annotationsIn(type).forEach((method, annotations) -> annotations.forEach(annotation -> {
                Job job = new Job(new JobMethod(beanName, type, method), annotation, settings);
                Job other = jobs.put(job.name, job);
                if (other != null) {
                    throw job.method.refusal(
                        "has the name " + job.name + ", and so has " + other.method + "; each needs its own", null);
                }
            }));
        }
        return jobs;
    }

    /**
     * Creates the beans whose class nobody knows before, because their {@code @Bean} method returns an interface or an
     * abstract class. Lazy initialization would hide their jobs. Spring's own beans stay lazy, and so do those whose
     * method or configuration class has {@code @Lazy}.
     */
    static void createHidden(ConfigurableListableBeanFactory beans) {
        for (String name : beans.getBeanDefinitionNames()) {
            BeanDefinition definition = beans.getBeanDefinition(name);
            MethodMetadata factory = definition instanceof AnnotatedBeanDefinition
                ? ((AnnotatedBeanDefinition) definition).getFactoryMethodMetadata()
                : null;
            if (factory == null || !definition.isSingleton() || factory.isAnnotated(Lazy.class.getName())
                || ((AnnotatedBeanDefinition) definition).getMetadata().isAnnotated(Lazy.class.getName())
                || factory.getDeclaringClassName().startsWith("org.springframework.")) {
                continue;
            }
            Class<?> type = beans.getType(name);
            if (type == Object.class || type != null && Modifier.isAbstract(type.getModifiers())) {
                beans.getBean(name);
            }
        }
    }

    private static Class<?> classOf(ListableBeanFactory beans, String beanName) {
        String name = beans.containsBean(SCOPED_TARGET + beanName) ? SCOPED_TARGET + beanName : beanName;
        Class<?> type = beans.getType(name);
        if (type != null && SpringProxy.class.isAssignableFrom(type) && beans.isSingleton(name)) {
            type = AopProxyUtils.ultimateTargetClass(beans.getBean(name));
        }
        return type == null ? null : ClassUtils.getUserClass(type);
    }

    private static Map<Method, Set<XCronJob>> annotationsIn(Class<?> type) {
        if (type == null || type.getName().startsWith("org.springframework.")) {
            return Collections.emptyMap();
        }
        MethodIntrospector.MetadataLookup<Set<XCronJob>> lookup = method -> {
            Set<XCronJob> found = AnnotatedElementUtils.findMergedRepeatableAnnotations(method, XCronJob.class);
            return found.isEmpty() ? null : found;
        };
        try {
            return MethodIntrospector.selectMethods(type, lookup);
        } catch (IllegalStateException | LinkageError unreadable) {
            // A library's bean can have methods for optional classes that the application lacks.
            Logger.getLogger("xcron.client").log(Level.FINE, "Cannot look for jobs in " + type.getName(), unreadable);
            return Collections.emptyMap();
        }
    }
}
