/**
 * Turns methods with {@link xcron.spring.XCronJob} into tasks of xcron. One jar serves Spring 4.3 to 7, so it uses only
 * members that all of them have, and reaches the servlet API and Spring Boot by reflection.
 */
package xcron.spring;
